package offsite

import (
	"errors"
	"slices"

	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/replication/carrier"
)

// hasLostCopy reports whether a plain carrier has a backup with a record of an order that the centres have lost. The order could not
// name the files of that backup, so they do not lead to the carrier.
func (s *Service) hasLostCopy(e *carrier.Entry, x *registrypb.Release) (bool, error) {
	if e.Kind != "" || e.Contents.PartOf != "" || e.Written.UnixMilli() > x.GetReleasedAtMillis() { // the medium of a set lists its records
		return false, nil
	}

	for _, seq := range x.GetRecords() {
		rec, err := s.ledger.State().RecordBySeq(seq)
		if err != nil {
			return false, err
		}
		if rec.GetLostAtMillis() != 0 && e.Repository == rec.GetRepository() && hasBackup(e, rec.GetManifestSequence()) {
			return true, nil
		}
		// The first place of a record that was stored again is not known any more.
		if rec.GetRelocatedAtMillis() != 0 && s.writerKept(e, rec) {
			if has, err := s.hasLostBackup(e); has || err != nil {
				return has, err
			}
		}
	}
	return false, nil
}

// writerKept reports whether the centre that wrote a carrier may have kept a record by then: as its own, or after a merger.
func (s *Service) writerKept(e *carrier.Entry, rec *registrypb.Record) bool {
	since := rec.GetRegisteredAtMillis()
	if e.Centre != rec.GetAuthority() {
		since = s.ledger.State().Closure(rec.GetAuthority()).GetClosedAtMillis()
	}
	return since != 0 && since <= e.Written.AddDate(0, 0, 1).UnixMilli() // the two clocks may differ, hence the day
}

func hasBackup(e *carrier.Entry, sequence uint64) bool {
	return e.From.Manifest <= sequence && e.To.Compare(carrier.Mark{Manifest: sequence}) > 0
}

// hasLostBackup reports whether a carrier has a backup that a revert has cut off, or whose snapshot is lost.
func (s *Service) hasLostBackup(e *carrier.Entry) (bool, error) {
	state := s.ledger.State()
	head, err := state.Head(e.Repository)
	if err != nil && !errors.Is(err, registry.ErrNotFound) {
		return false, err
	}
	if e.To.Compare(carrier.Mark{Manifest: head.GetSequence() + 1}) > 0 {
		return true, nil
	}

	lost, err := state.LostFiles(e.Repository)
	if err != nil || len(lost) == 0 {
		return false, err
	}
	chain, err := state.Manifests(e.Repository, 0, 0)
	return slices.ContainsFunc(chain, func(m *registrypb.Manifest) bool {
		return hasBackup(e, m.GetSequence()) && lost["snapshots/"+m.GetSnapshot()]
	}), err
}
