package ingest

import (
	"errors"
	"slices"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/accession/continuity"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/trust/keyring"
	"dengbei/registry/intake"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// remainderOf returns the blocked record whose other items a submission has, as if it were not blocked, or nil for any other submission.
func (d *Pipeline) remainderOf(sub *intake.Submission) (*registrypb.Record, error) {
	if !recordinfo.IsRemainder(sub.Batch) {
		return nil, nil
	}
	rec, err := d.ledger.State().RecordByNumber(recordinfo.RemainderOf(sub.Batch))
	if err != nil {
		return nil, err
	}
	return d.ledger.State().BehindBlock(rec.GetSeq())
}

// hasImportedItems reports whether a submission is of an import, or the remainder of an imported record.
func (d *Pipeline) hasImportedItems(sub *intake.Submission) bool {
	old, _ := d.remainderOf(sub) // its registration needs that record too, and says why it is missing
	return recordinfo.IsImport(sub.Batch) || old.GetImport() != nil
}

// acceptRemainder accepts what officers have accepted before, unless its inspection asks about secrecy. Its report keeps any other
// finding: to turn it down for a damaged file, or by a newer rule, would only destroy the items with their record.
func (d *Pipeline) acceptRemainder(id digest.Digest, state intake.State) error {
	next, err := life.Next(state.Phase, life.Accept, life.Holds{life.Sound: true, life.Disinterested: true})
	if err != nil || d.isRestricted() || d.secret(id) {
		return nil // it is left to an officer
	}

	err = d.SetState(id, func(s *intake.State) error {
		if s.Phase != state.Phase || s.Report != state.Report {
			return errChanged
		}
		s.Phase, s.DecidedBy = next, "system"
		return nil
	})
	if errors.Is(err, errChanged) {
		return nil
	}
	return err
}

// sealOrigin gives the remainder of an imported record its batch, by which imports know their items, and the marks of damaged items.
func (d *Pipeline) sealOrigin(old *registrypb.Record, continued *continuity.Continuation, hidden keyring.Hidden) error {
	if old.GetImport() == nil {
		return nil
	}
	before, err := d.keys.OpenRecord(old)
	if err != nil {
		return err
	}
	hidden.Fields[keyring.HiddenBatch] = before.Fields[keyring.HiddenBatch]

	damaged, err := recordinfo.DamagedItems(d.keys, old)
	for _, p := range continued.Pairs {
		if slices.Contains(damaged, p.Ordinal) {
			recordinfo.SealDamaged(hidden, p.Line)
		}
	}
	return err
}

// Discard erases a submission that the centre has made itself, unless it is registered or being inspected. It reports whether none of
// it is left waiting.
func (d *Pipeline) Discard(id digest.Digest) (gone bool, _ error) {
	if !d.hold(id) {
		return false, nil
	}
	defer d.release(id)
	d.registering.Lock()
	defer d.registering.Unlock()

	if s, here := d.quarantine.Summary(id); !here || s.Phase == intake.Registered {
		return true, nil
	}
	if err := d.quarantine.Erase(id); err != nil {
		return false, err
	}

	d.mu.Lock()
	delete(d.retries, id)
	d.mu.Unlock()
	d.announce()
	return true, nil
}
