package registry

import (
	"encoding/hex"
	"slices"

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
func (r *Reader) Spared(v Version) (_ Version, spared bool, _ error) {
	if !Blocked(v.Record) || v.Ordinal == 0 || len(v.Record.GetContinuedBy()) == 0 {
		return v, false, nil
	}

	lineage := r.Lineage()
	for _, x := range append([]Version{v}, lineage.Later(v)...) {
		if x.Guessed || lineage.Err() != nil {
			break
		}
		if !Blocked(x.Record) {
			return Version{Record: x.Record, Ordinal: x.Ordinal}, true, nil
		}
		if p, err := r.Purge(x.Record.GetSeq()); err != nil || classifiedIn(p)(uint32(x.Ordinal)) {
			return v, false, err
		}
	}
	return v, false, lineage.Err()
}
