package rescan

import (
	"slices"
	"strings"

	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// TakesCopies reports whether earlier scans can be carried over to a record now: the archive has custody, and no copy waits for a
// registrar or for its registration. One that has got its number meanwhile would be copied twice, so rec must be up to date.
func (s *Service) TakesCopies(rec *registrypb.Record) bool {
	waits := func(sub intake.Summary) bool {
		if !recordinfo.IsScan(sub.Batch) || !strings.HasSuffix(sub.Batch, rec.GetNumber()) {
			return false
		}
		state, err := s.c.Quarantine.Load(sub.ID)
		if err != nil || state.Phase != intake.Inspected {
			return true
		}
		clean, _ := s.isClean(state) // a clean one was interrupted before its acceptance
		return !clean
	}
	if s.checkRecord(rec, rec.GetNumber()) != nil || slices.ContainsFunc(s.c.Quarantine.List(intake.Filter{Phases: recordinfo.WaitingPhases()}), waits) {
		return false
	}

	now, err := s.c.Ledger.State().RecordBySeq(rec.GetSeq())
	return err == nil && len(now.GetScans()) == len(rec.GetScans())
}

// wasDeclined reports whether the very same submission was returned or refused.
func (s *Service) wasDeclined(sub *intake.Submission) bool {
	id, err := intake.ID(sub)
	known, here := s.c.Quarantine.Summary(id)
	return err == nil && here && (known.Phase == intake.Returned || known.Phase == intake.Refused)
}
