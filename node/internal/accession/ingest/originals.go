package ingest

import (
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/registry/registrypb"
)

// OriginalsMayGo reports whether records would outlast the loss of this server, so that the files they were made of are not needed.
// awaitsShares says that they have their copies, but that nobody could decrypt these.
func (s *Service) OriginalsMayGo(records []*registrypb.Record) (mayGo, awaitsShares bool, err error) {
	state := s.ledger.State()
	repositories := map[string]bool{}
	for _, rec := range records {
		standing := recordinfo.StandingOf(rec)
		stored := !standing.Withheld() && !standing.Gone() && !s.losses.Of(rec) // else the copy of its backup lacks it, or will
		certified := rec.GetStatementSignature() != "" && state.Published(rec.GetSeq())
		if !stored || !certified {
			return false, false, nil
		}

		if copies, err := state.OffsiteCopies(rec); err != nil || len(copies) == 0 {
			return false, false, err
		}
		repositories[rec.GetRepository()] = true
	}

	for id := range repositories {
		if !s.sharesOpen(id) {
			return false, true, nil
		}
	}
	return len(records) > 0, false, nil
}
