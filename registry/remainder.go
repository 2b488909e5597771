package registry

import (
	"encoding/hex"
	"math"
	"slices"

	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// A remainder is the record in which a centre registers the items of a blocked record again that are not classified. The blocked record
// can then be purged whole. See docs/formats/purge.md.

func usesRemainders(c *registrypb.Command) bool {
	return c.GetRegisterSubmission().GetRemainderOf() != "" || len(c.GetKeepWork().GetGivenUp()) > 0
}

// RemainderStatement is what an authority signs (Ed25519, with its receipt key) in the place of the registrant for a remainder:
//
//	dengbei/remainder-submission/v1
//	submission <ID, hex>
//	record <number of the blocked record>
func RemainderStatement(submission []byte, number string) []byte {
	return Lines("dengbei/remainder-submission/v1", [2]string{"submission", hex.EncodeToString(submission)}, [2]string{"record", number})
}

// takesFrom reports whether the authority of a submission registers for a registrant. A remainder stays with the registrant of its
// record, also with one of a centre that was closed.
func takesFrom(c *registrypb.RegisterSubmission, g *registrypb.Registrant) bool {
	return g != nil && (g.GetAuthority() == c.GetAuthority() || c.GetRemainderOf() != "")
}

// remainderOf returns the blocked record whose other items a submission has, or nil for any other submission.
func (t *tx) remainderOf(c *registrypb.RegisterSubmission) (*registrypb.Record, Result) {
	if c.GetRemainderOf() == "" {
		return nil, Result{}
	}
	malformed := refuse(RejectMalformed, "remainder %x", c.GetSubmission())
	isOtherKind := c.GetConverts() != "" || c.GetImport() != nil || c.GetScanOf() != nil || c.GetSeries() != ""
	if isOtherKind || len(c.GetRecords()) != 1 || len(c.GetLinks()) != 1 || len(c.GetLinks()[0].GetLinks()) == 0 {
		return nil, malformed
	}

	links := c.GetLinks()[0].GetLinks()
	old, refused := t.ownRecord(c.GetAuthority(), links[0].GetOther())
	if refused.Reject != RejectNone {
		return nil, refused
	}
	p, _ := load(t, purgeKey(old.GetSeq()), &registrypb.Purge{})
	if old.GetDestroyedAtMillis() != 0 || !KeepsWork(p) {
		return nil, refuse(RejectNotBlocked, "record %s has no block that names items", old.GetNumber())
	}

	// Without the supersession its items would be in force twice once the block ends.
	amendment := c.GetRecords()[0].GetAmendment()
	endsIt := amendment.GetNumber() == old.GetNumber() || amendment == nil && old.GetEnded() != nil
	if !endsIt || old.GetNumber() != c.GetRemainderOf() || old.GetRegistrant() != c.GetRegistrant() {
		return nil, malformed
	}

	if x := old.GetScanOf(); x != nil && movedScans(x, links) == nil {
		return nil, malformed
	}

	line := uint32(1)
	for _, l := range links {
		end := uint64(l.GetOtherFirst()) + uint64(l.GetCount())
		if l.GetOther() != old.GetSeq() || l.GetFirst() != line || l.GetGuessed() {
			return nil, malformed
		}
		line += l.GetCount()

		isInRun := func(ordinal uint32) bool { return l.GetOtherFirst() <= ordinal && uint64(ordinal) < end }
		if slices.ContainsFunc(p.GetClassified(), isInRun) {
			return nil, refuse(RejectNotBlocked, "remainder %x has a classified item of %s", c.GetSubmission(), old.GetNumber())
		}
	}
	return old, Result{}
}

// takePlace gives a new remainder the keeper, the custody and the origin of its record.
func (t *tx) takePlace(r, old *registrypb.Record, links []*registrypb.ItemLink) {
	if x := old.GetScanOf(); x != nil {
		t.linkScans(r, t.record(x.GetSeq()), movedScans(x, links))
	}

	r.RemainderOf, r.Assignments, r.Import = old.GetNumber(), old.GetAssignments(), old.GetImport()
	if old.GetTransferredAtMillis() != 0 {
		r.Transfer, r.TransferredAtMillis = old.GetTransfer(), old.GetTransferredAtMillis()
	}
}

// FirstPosition returns that of a record, or for a remainder that of the record which first had its lines.
func (l *Lineage) FirstPosition(r *registrypb.Record) uint64 {
	for r.GetRemainderOf() != "" {
		r = l.record(r.GetContinues()[0].GetOther())
	}
	return r.GetSeq()
}

// Remainders returns those of a record and theirs, oldest first.
func (l *Lineage) Remainders(r *registrypb.Record) []*registrypb.Record {
	return slices.DeleteFunc(slices.Clone(l.Related(r)), func(other *registrypb.Record) bool {
		return other.GetSeq() < r.GetSeq() || l.FirstPosition(other) != l.FirstPosition(r)
	})
}

// Spared returns the version under which an item of a blocked or purged record is found: the first later one that is sure and not
// blocked. It reports false, with the version itself, for a classified item, for one without such a version, and outside a block.
// [Version.Changed] says whether the item has got other files on the way.
func (r *Reader) Spared(v Version) (_ Version, spared bool, _ error) {
	if !Blocked(v.Record) {
		return v, false, nil
	}
	return r.Lineage().spared(v, r.Purge)
}

// purgeFinder is [Reader.Purge].
type purgeFinder func(seq uint64) (*registrypb.Purge, error)

func (l *Lineage) spared(v Version, purgeOf purgeFinder) (_ Version, spared bool, _ error) {
	x, err := l.moved(v, purgeOf)
	if err != nil || !Blocked(v.Record) || Blocked(x.Record) {
		return v, false, err
	}
	return x, true, nil
}

// Moved is [Reader.Spared] for an item that may be blocked again where it has moved to. One that has not moved is returned itself.
func (r *Reader) Moved(v Version) (Version, error) { return r.Lineage().moved(v, r.Purge) }

func (l *Lineage) moved(v Version, purgeOf purgeFinder) (Version, error) {
	if !Blocked(v.Record) || v.Ordinal == 0 || len(v.Record.GetContinuedBy()) == 0 {
		return v, nil
	}

	reached := v
	for _, x := range append([]Version{v}, l.Later(v)...) {
		if x.Guessed || l.Err() != nil {
			break
		}
		if reached = (Version{Record: x.Record, Ordinal: x.Ordinal, Changed: x.Changed}); !Blocked(x.Record) {
			return reached, nil
		}
		if p, err := purgeOf(x.Record.GetSeq()); err != nil || classifiedIn(p)(uint32(x.Ordinal)) {
			return reached, err
		}
	}
	return reached, l.Err()
}

// PurgeHeld reports whether a hold stops the purge of the blocked record at a position, or might. The hold of an item that is
// [Reader.Spared] with the same files does not, since it keeps the item there.
func (r *Reader) PurgeHeld(seq uint64) bool {
	l := r.Lineage()
	return l.purgeHeld(l.record(seq), l.Held, r.Purge) || l.Err() != nil
}

func (t *tx) purgeHeld(r *registrypb.Record) bool {
	l := t.lineage()
	isHeld := func(v Version) bool { return slices.ContainsFunc(l.holdsOfVersions(v), Hold.InForce) }
	return l.purgeHeld(r, isHeld, func(seq uint64) (*registrypb.Purge, error) {
		p, _ := load(t, purgeKey(seq), &registrypb.Purge{})
		return p, nil
	})
}

func (l *Lineage) purgeHeld(r *registrypb.Record, isHeld func(Version) bool, purgeOf purgeFinder) bool {
	if held := isHeld(Version{Record: r}); !held || len(r.GetContinuedBy()) == 0 {
		return held
	}

	return slices.ContainsFunc(l.holdable(r), func(ordinal uint32) bool {
		v := Version{Record: r, Ordinal: int(ordinal)}
		if !isHeld(v) {
			return false
		}
		x, spared, _ := l.spared(v, purgeOf) // in doubt it has not moved
		isGone := x.Record.GetDestroyedAtMillis() != 0 || ItemDestroyedAt(x.Record, x.Ordinal) != 0 || Lost(x.Record)
		return !spared || x.Changed || isGone
	})
}

// holdable returns the ordinals of a record's items that may have holds of their own, and one that stands for all others. The registry
// does not know how many items a record has.
func (l *Lineage) holdable(r *registrypb.Record) []uint32 {
	ordinals := []uint32{math.MaxInt32}
	for _, link := range slices.Concat(r.GetContinues(), r.GetContinuedBy(), r.GetUndone()) {
		for i := range link.GetCount() {
			ordinals = append(ordinals, link.GetFirst()+i)
		}
	}
	for _, h := range r.GetHolds() {
		ordinals = append(ordinals, h.GetItems()...)
	}

	for i := range l.Scanned(Version{Record: r}) {
		ordinals = append(ordinals, uint32(i+1))
	}
	for _, scans := range l.Scans(r) {
		for _, ordinal := range scans.Items {
			ordinals = append(ordinals, uint32(ordinal))
		}
	}
	return slices.DeleteFunc(ordinals, func(ordinal uint32) bool { return ordinal == 0 })
}

// takesVerdicts reports whether the approval of an appraisal still counts for a record. Another appraisal may have destroyed it meanwhile.
// After a purge, the items that have moved or may return have their terms from it.
func (t *tx) takesVerdicts(r *registrypb.Record) bool {
	if StateOf(r) != life.Destroyed {
		return true
	}

	p, _ := load(t, purgeKey(r.GetSeq()), &registrypb.Purge{})
	hasSurvivors := len(r.GetContinuedBy())+len(p.GetGivenUp()) > 0
	return hasSurvivors && r.GetDestroyedAtMillis() == r.GetPurgedAtMillis()
}
