package preservation

import (
	"context"
	"errors"
	"slices"
	"time"

	"dengbei/node/internal/holdings/records"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

const (
	// termRules is the version of the rules by which terms are read. Raising it has the terms of every record read again.
	termRules = 3

	termsRetry = time.Hour // after a record's files could not be read

	// termsSettle is how long after an officer's approval its verdicts are registered, or have failed.
	termsSettle = 5 * time.Minute
)

// HasUnreadTerms reports whether reminders need the files of a record: its registered terms may be wrong, its items can have different terms,
// or it has renditions of other items.
func HasUnreadTerms(rec *registrypb.Record, hidden keyring.Hidden) bool {
	return mayMixTerms(rec, hidden) || !sealedTermsHold(hidden) || rec.GetScanOf() != nil || hidden.Fields[keyring.SealedConverts] != ""
}

// termsJob reads the terms of each such record once. The catalogue keeps them, and which records are left.
func (s *Service) termsJob() job.Job {
	rulesChecked := false
	return job.Job{
		Name: "retention", Every: reinspectPause, Failure: job.Warn("the retention terms of some records are not read yet"),
		Version: func() uint64 { return s.ledger.State().Revision(registry.PurgesRevision) },
		Run: job.Batches(func(ctx context.Context) (int, error) {
			if !rulesChecked {
				if err := s.catalogue.ShortenLookBack(ctx, s.cfg.LookBackYears); err != nil {
					return 0, err
				}
				if err := s.catalogue.RereadTerms(ctx, termRules, s.ledger.State().Kept(s.cfg.Centre)); err != nil {
					return 0, err
				}
				rulesChecked = true
			}
			return s.ReadTerms(ctx, time.Now())
		}),
	}
}

// ReadTerms notes the terms of some records that wait for it, and returns how many it tried.
func (s *Service) ReadTerms(ctx context.Context, now time.Time) (int, error) {
	if recovering, err := s.repos.Recovering(); err != nil || recovering {
		return 0, err
	}
	if err := s.uncountPurged(ctx); err != nil {
		return 0, err
	}
	seqs, err := s.catalogue.UnreadTerms(ctx, now, call.MaxPageSize)
	if err != nil {
		return 0, err
	}
	for _, seq := range seqs {
		rec, err := s.ledger.State().RecordBySeq(seq)
		if err = errors.Join(err, s.repos.Urgent.Wait(ctx)); err != nil {
			return 0, err
		}
		if unread := s.noteAllTerms(ctx, rec); unread == nil {
			err = s.catalogue.TermsWereRead(ctx, seq, now)
		} else if err = s.catalogue.ScheduleTerms(ctx, now.Add(termsRetry), seq); err == nil && !expected(unread) && !storage.KnownAbsent(rec, unread) {
			s.log.Warn("the retention terms of a record are read later", "number", rec.GetNumber(), "err", unread)
		}
		if err != nil {
			return 0, err
		}
	}
	return len(seqs), nil
}

// uncountPurged takes purged records out of the reminders.
func (s *Service) uncountPurged(ctx context.Context) error {
	state := s.ledger.State()
	_, err := s.uncounted.Get(state, registry.PurgesRevision, "", func() (bool, error) {
		all, err := state.Purges()
		own := slices.DeleteFunc(all, func(p *registrypb.Purge) bool {
			return p.GetPurgedAtMillis() == 0 || state.CentreOf(p.GetBlock().GetAuthority()) != s.cfg.Centre
		})
		if err != nil || len(own) == 0 {
			return true, err
		}
		return true, s.catalogue.RecountFormed(ctx, state.Kept(s.cfg.Centre), len(own), state.BehindBlock)
	})
	return err
}

// expected reports whether a record is unreadable only until its items are listed or its block is decided.
func expected(err error) bool {
	return errors.Is(err, rpc.ErrNotPublished) || errors.Is(err, registry.ErrBlocked)
}

func (s *Service) noteAllTerms(ctx context.Context, rec *registrypb.Record) error {
	if gone := storage.NotDestroyed(rec); gone != nil {
		if registry.Blocked(rec) && rec.GetPurgedAtMillis() == 0 { // the block may end
			return gone
		}
		return nil
	}
	hidden, err := s.keys.OpenHidden(rec.GetContent().GetSealed())
	if err != nil {
		return err
	}
	if !sealedTermsHold(hidden) {
		terms, err := s.readTerms(ctx, rec, hidden)
		if err == nil {
			err = s.noteTerms(ctx, rec, records.SealedTerms(hidden), terms)
		}
		if err != nil {
			return err
		}
	}
	if x := rec.GetScanOf(); x != nil { // an entry without files may have something to destroy now
		return s.readTermsLater(ctx, x.GetSeq())
	}
	if err := s.noteEnd(ctx, rec); err != nil {
		return err
	}
	if !mayMixTerms(rec, hidden) {
		return nil
	}
	items, err := s.itemsOf(ctx, rec)
	if err != nil {
		return err
	}
	return s.catalogue.PutItemTerms(ctx, s.firstEnds(rec, items))
}

// extendedBy returns the records to which, or to whose items, an appraisal gives a term.
func extendedBy(a *registrypb.Appraisal) (seqs []uint64) {
	for _, x := range a.GetItems() {
		if x.GetKeepUntilMillis() != 0 {
			seqs = append(seqs, x.GetSeq())
		}
	}
	for _, x := range a.GetRecords() {
		if x.GetKeepUntilMillis() != 0 {
			seqs = append(seqs, x.GetSeq())
		}
	}
	return seqs
}

// readTermsLater schedules records whose terms are about to change. It comes before that is proposed, so that a crash between the two
// loses no reminder.
func (s *Service) readTermsLater(ctx context.Context, seqs ...uint64) error {
	if len(seqs) == 0 {
		return nil
	}
	return s.catalogue.ScheduleTerms(ctx, time.Now().Add(termsSettle), seqs...)
}

// NoteEnds brings the reminders of records up to date whose terms have just changed. What fails is left to the job.
func (s *Service) NoteEnds(ctx context.Context, seqs ...uint64) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	if len(seqs) == 0 || s.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE) != nil {
		return
	}
	s.lists.Await(ctx) // a conversion that has just been registered follows these terms too

	for i := 0; i < len(seqs) && ctx.Err() == nil; i++ {
		if rec, err := s.ledger.State().RecordBySeq(seqs[i]); err == nil {
			_ = s.noteAllTerms(ctx, rec)
		}
	}
}

// noteEnd notes when the terms of a record and its conversions end, if that may be later than they were registered with.
func (s *Service) noteEnd(ctx context.Context, rec *registrypb.Record) error {
	longer, errLonger := s.mayBeKeptLonger(ctx, rec)
	o, err := s.lists.Original(rec)
	if err = errors.Join(errLonger, err); err != nil || !longer && o.Record == nil {
		return err
	}

	records := []*registrypb.Record{rec}
	if longer {
		conversions, err := s.records.ConversionRecords(ctx, rec)
		if err != nil {
			return err
		}
		records = append(records, conversions...)
	}

	for _, r := range records {
		end, err := s.lastItemEnd(ctx, r)
		if int64(end) <= s.registeredEnd(r) {
			end = 0
		}
		if err == nil {
			err = s.catalogue.PutLaterEnd(ctx, r.GetSeq(), int64(end))
		}
		if err != nil {
			return err
		}
	}
	return nil
}
