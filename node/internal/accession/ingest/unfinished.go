package ingest

import (
	"context"
	"errors"
	"sync"
	"time"

	"dengbei/node/internal/host/job"
	"dengbei/registry/intake"
)

// unfinishedJob removes what deliveries left here that broke off and did not go on, or that were turned down long ago.
func (s *Service) unfinishedJob() job.Job {
	freeSecret := sync.OnceFunc(s.FreeSecret)
	return job.Job{Name: "tidy-quarantine", Every: time.Hour, Run: job.Plain(func(ctx context.Context) error {
		freeSecret()
		s.tidyUnfinished()
		s.TidyAnnounced(ctx, time.Now())
		s.FreeTurnedDown()
		s.makeRoom("", 0) // backups and copies need some too
		return nil
	})}
}

// tidyUnfinished holds deliveries that broke off to the time and the room that they have.
func (s *Service) tidyUnfinished() {
	until := time.Now().Add(-s.cfg.KeepUnfinished)
	err := s.quarantine.DiscardDescriptions(until)
	all, unreadable := s.quarantine.Unfinished()
	err = errors.Join(err, unreadable)
	for _, u := range overstaying(all, until, s.cfg.UnfinishedBytes) {
		s.giveUp(u)
	}
	if err != nil {
		s.log.Warn("not all deliveries that broke off are tidied", "err", err)
	}
}

// FreeTurnedDown removes the files of submissions that nobody has handed in again for long. What was decided, and why, stays.
func (s *Service) FreeTurnedDown() {
	until := time.Now().Add(-s.cfg.KeepTurnedDown)
	for _, sub := range s.quarantine.List(intake.Filter{Phases: []intake.Phase{intake.Returned, intake.Refused}, Unfreed: true}) {
		if !sub.ChangedAt.Before(until) {
			continue
		}
		if err := s.quarantine.Free(sub.ID); err != nil { // perhaps it was handed in just now
			s.log.Warn("the files of a submission that was turned down stay", "submission", sub.ID.Hex(), "err", err)
		}
	}
}

// FreeSecret removes the files of what was found classified or turned down for its secrecy, if a crash came between the two.
func (s *Service) FreeSecret() {
	for _, sub := range s.quarantine.List(intake.Filter{Phases: []intake.Phase{intake.Inspected}}) {
		report := s.pipeline.storedReport(sub.ID)
		if report == nil || report.Classified() == nil {
			continue
		}
		if len(report.Classified().Confirmations) == 0 && s.pipeline.needsRecheck(sub.ID) {
			continue // an earlier release failed what may be a question now
		}
		if err := s.pipeline.refuseClassified(sub.ID, report); err != nil {
			s.log.Error("the files of a classified submission stay", "submission", sub.ID.Hex(), "err", err)
		}
	}
	for _, sub := range s.quarantine.List(intake.Filter{Phases: []intake.Phase{intake.Returned, intake.Refused}, Unfreed: true}) {
		if !s.pipeline.secret(sub.ID) {
			continue
		}
		if err := s.pipeline.deleteSecret(sub.ID, uncleared); err != nil {
			s.log.Error("the files of a submission that may be classified stay", "submission", sub.ID.Hex(), "err", err)
		}
	}
}

func (s *Service) giveUp(u intake.Unfinished) {
	if err := s.quarantine.Discard(u.ID); err != nil { // perhaps it goes on just now
		s.log.Warn("a delivery that broke off is not removed", "submission", u.ID.Hex(), "err", err)
		return
	}
	s.log.Info("removed what is here of a delivery that broke off", "submission", u.ID.Hex(), "registrant", u.Registrant, "since", u.At)
}

// makeRoom gives up deliveries that broke off if so many bytes have no room beside them: first those of the registrant that needs it, for
// they may be the same folder before a change, then the oldest.
func (s *Service) makeRoom(unit string, sizeBytes int64) {
	if s.admission.Fits(unit, sizeBytes, 0) {
		return
	}
	all, err := s.quarantine.Unfinished()
	if err != nil {
		s.log.Warn("not all deliveries that broke off can make room", "err", err)
	}
	here := int64(0)
	for _, u := range all {
		here += s.quarantine.UnfinishedBytes(u.ID)
	}
	if !s.admission.Fits(unit, sizeBytes, here) {
		return // it would not help
	}
	for _, own := range []bool{true, false} {
		for _, u := range all {
			if own == (u.Registrant == unit) && !s.admission.Fits(unit, sizeBytes, 0) {
				s.giveUp(u)
			}
		}
	}
}

// overstaying returns those of all, which are oldest first, that came to rest before until, and the oldest of each registrant whose
// deliveries need more than roomBytes together.
func overstaying(all []intake.Unfinished, until time.Time, roomBytes int64) (out []intake.Unfinished) {
	room := map[string]int64{}
	for i := len(all) - 1; i >= 0; i-- {
		u := all[i]
		left, known := room[u.Registrant]
		if !known {
			left = roomBytes
		}
		left -= min(u.SizeBytes, left+1) // below zero it stays, and so do all that are older
		room[u.Registrant] = left
		if left < 0 || u.At.Before(until) {
			out = append(out, u)
		}
	}
	return out
}
