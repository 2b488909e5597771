package registry

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"

	"dengbei/registry/registrypb"
)

// Release 0.6 copied staff's work to the items that came in again. Its commands still replay; see docs/formats/links.md.

// carryLevel is the level from which on staff's work outlives a record.
const carryLevel = 8

func usesCarrying(c *registrypb.Command) bool {
	return c.GetKeepWork() != nil || c.GetFinishWork() != nil || len(c.GetRegisterSubmission().GetPredecessors()) > 0
}

// mayBeDoomed reports whether an appraisal may put a record, or items of it, on the destruction list.
func (t *tx) mayBeDoomed(r *registrypb.Record, ordinals ...uint32) bool {
	return !t.held(r, ordinals...) && (!r.GetAwaitsWork() || r.GetEnded() != nil)
}

func (t *tx) checkPredecessors(c *registrypb.RegisterSubmission) Result {
	for _, p := range c.GetPredecessors() {
		paired := len(p.GetOrdinals()) == len(p.GetEarlier()) && !slices.Contains(p.GetOrdinals(), 0) && !slices.Contains(p.GetEarlier(), 0)
		if !paired || !slices.IsSorted(p.GetOrdinals()) || uint64(p.GetRecord()) >= uint64(len(c.GetRecords())) {
			return refuse(RejectMalformed, "submission %x: items of position %d", c.GetSubmission(), p.GetSeq())
		}
		if old, ok := t.findRecord(p.GetSeq()); !ok || old.GetEnded() == nil || t.centreOf(old.GetAuthority()) != c.GetAuthority() {
			return refuse(RejectUnknownRecord, "submission %x: items of position %d", c.GetSubmission(), p.GetSeq())
		}
	}
	return Result{}
}

// inherit gives a new record the terms and holds of those predecessors that are its own.
func (t *tx) inherit(r *registrypb.Record, all []*registrypb.Predecessor) {
	for _, p := range all {
		if p.GetRecord() != r.GetOrdinal() {
			continue
		}

		old := t.record(p.GetSeq())
		t.inheritHolds(r, old)
		for _, seq := range old.GetScans() {
			t.inheritHolds(r, t.record(seq))
		}

		if len(p.GetOrdinals()) > 0 {
			r.ItemVerdicts = append(r.ItemVerdicts, inheritedTerms(old, p)...)
			r.Predecessors, r.AwaitsWork = append(r.Predecessors, p), true
			t.set(seqKey(keyAwaitsWork, r.GetSeq()), []byte{})
		}
	}
}

// inheritedTerms returns the verdicts to keep, for the new ordinals. One about the whole record does not say which appraisal gave it.
func inheritedTerms(old *registrypb.Record, p *registrypb.Predecessor) (all []*registrypb.ItemVerdict) {
	if until := old.GetKeepUntilMillis(); until != 0 {
		all = append(all, &registrypb.ItemVerdict{Ordinals: p.GetOrdinals(), KeepUntilMillis: until})
	}

	for _, v := range old.GetItemVerdicts() {
		kept := &registrypb.ItemVerdict{Appraisal: v.GetAppraisal(), KeepUntilMillis: v.GetKeepUntilMillis()}
		for i, earlier := range p.GetEarlier() {
			if hasOrdinal(v.GetOrdinals(), earlier) {
				kept.Ordinals = append(kept.Ordinals, p.GetOrdinals()[i])
			}
		}
		if kept.GetKeepUntilMillis() != 0 && len(kept.GetOrdinals()) > 0 {
			all = append(all, kept)
		}
	}
	return all
}

// CarriedHoldID returns the ID of a hold's copy on the record at a position. So a copy that was lifted does not return.
func CarriedHoldID(h *registrypb.HoldRecord, seq uint64) []byte {
	sum := sha256.Sum256(fmt.Appendf(nil, "%d %s", seq, h.GetSealed()))
	return sum[:eventIDBytes]
}

func (t *tx) inheritHolds(r, old *registrypb.Record) {
	for _, h := range old.GetHolds() {
		id := CarriedHoldID(h, r.GetSeq())
		if h.GetLiftedAtMillis() == 0 && holdOf(r, id) == nil && len(r.GetHolds()) < maxHolds {
			t.addHold(r, &registrypb.HoldRecord{Id: id, Centre: h.GetCentre(), Seq: r.GetSeq(), Sealed: h.GetSealed()})
		}
	}
}

func (t *tx) finishWork(c *registrypb.FinishWork) Result {
	r, refused := t.ownRecord(c.GetAuthority(), c.GetSeq())
	if refused.Reject != RejectNone {
		return refused
	}
	if !r.GetAwaitsWork() {
		return Result{Existing: true}
	}

	t.releaseEarlier(r, everyItem, func(scans uint64) bool { return slices.Contains(c.GetLeftScans(), scans) })
	r.AwaitsWork = false
	t.set(seqKey(keyRecord, r.GetSeq()), marshal(r))
	t.remove(seqKey(keyAwaitsWork, r.GetSeq()))
	return Result{}
}

// releaseEarlier blanks what was kept for some items of a record that awaits it, and notes with their predecessors that it has passed on.
func (t *tx) releaseEarlier(r *registrypb.Record, meant func(ordinal uint32) bool, stays func(scans uint64) bool) {
	if !r.GetAwaitsWork() {
		return
	}

	for _, p := range r.GetPredecessors() {
		earlier := map[uint32]bool{}
		for i, ordinal := range p.GetOrdinals() {
			if meant(ordinal) {
				earlier[p.GetEarlier()[i]] = true
			}
		}

		old := t.record(p.GetSeq())
		old.PassedOn = joinOrdinals(old.GetPassedOn(), slices.Sorted(maps.Keys(earlier)))
		t.set(seqKey(keyRecord, old.GetSeq()), marshal(old))

		among := func(ordinal uint32) bool { return earlier[ordinal] }
		t.blankWork(old.GetSeq(), among, stays)
		t.releaseEarlier(old, among, stays) // it may have ended before it had got its own
	}
}

func joinOrdinals(a, b []uint32) []uint32 {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}

// AwaitingWork returns the positions of the unfinished carry-overs of release 0.6, of any centre, that have no links yet.
func (r *Reader) AwaitingWork() (seqs []uint64, err error) {
	err = r.at(func(db keyReader) error {
		return scan(db, key(keyAwaitsWork), nil, func(k, _ []byte) (bool, error) {
			seqs = append(seqs, decodeCount(k[1:]))
			return true, nil
		})
	})
	return seqs, err
}
