package conversion

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/store/storage"
	"dengbei/node/logbook"
	"dengbei/registry"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// settle decides on the pending results as their inspections end, and returns when none is pending.
func (s *Service) settle(ctx context.Context) error {
	for {
		changed := s.c.Pipeline.Changed()
		for _, p := range s.current().Pending {
			if err := s.advance(p); err != nil {
				return fmt.Errorf("item %s: %w", p.Item, err)
			}
		}
		left := s.current().Pending
		if len(left) == 0 {
			return nil
		}
		s.mu.Lock()
		s.lastError = s.c.Pipeline.LastError(left[0].Submission)
		s.mu.Unlock()
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-changed:
		case <-time.After(5 * time.Second):
		}
	}
}

// advance takes the next step with a pending result, if there is one to take.
func (s *Service) advance(p pending) error {
	state, err := s.c.Quarantine.Load(p.Submission)
	switch {
	case storage.IsNotExist(err), errors.Is(err, intake.ErrDamaged):
		return s.conclude(p, &failure{Reason: reasonWithdrawn}, "")
	case err != nil:
		return err
	}
	switch state.Phase {
	case intake.Inspected:
		return s.decide(p, state)
	case intake.Registered:
		return s.conclude(p, nil, state.Numbers[0])
	case intake.Returned, intake.Refused:
		return s.conclude(p, &failure{Reason: reasonWithdrawn}, "")
	}
	return nil
}

// decide accepts a result in the name of the run's registrar, erases it, or leaves it to a person.
func (s *Service) decide(p pending, state intake.State) error {
	if err := s.c.Ingest.MaySubmitOwn(); err != nil {
		return err
	}
	original, err := s.c.Ledger.State().RecordByNumber(p.Item.Record)
	if err != nil {
		return err
	}
	text, err := s.c.Quarantine.Report(p.Submission)
	if err != nil {
		return err
	}
	report, err := fournature.ParseReport(text)
	if err != nil {
		return err
	}
	f := faultOf(report)
	if !convertible(original, p.Item) && !mayBeUnblocked(original) {
		f = &failure{Reason: reasonWithdrawn}
	}
	switch {
	case f != nil:
		if err := s.c.Quarantine.Erase(p.Submission); err != nil {
			return err
		}
		return s.conclude(p, f, "")
	case report.Overall == fournature.Pending, report.Secret(), state.OfficerOnly, mayBeUnblocked(original):
		return s.conclude(p, nil, "")
	default:
		return s.c.Pipeline.Decide(p.Submission, "accept", s.current().By, nil)
	}
}

// mayBeUnblocked reports a record that is blocked and not purged. A block deletes nothing, so its conversions wait, and are withheld.
func mayBeUnblocked(rec *registrypb.Record) bool {
	return registry.Blocked(rec) && rec.GetPurgedAtMillis() == 0
}

// faultOf returns what an inspection has against a result, or nil.
func faultOf(report *fournature.Report) *failure {
	var faults []string
	for i := range report.Items {
		broken := slices.ContainsFunc(report.Items[i].Findings, func(f fournature.Finding) bool { return f.Code == "claim_broken" || f.Code == "structure_damaged" })
		if broken || report.Items[i].Settled() == fournature.Fail {
			faults = append(faults, report.Items[i].ID)
		}
	}
	if slices.ContainsFunc(report.Files, func(f fournature.FileFormat) bool { return !strings.Contains(f.Name, "PDF/A") }) {
		faults = append(faults, "PDF/A")
	}
	if len(faults) == 0 {
		return nil
	}
	return &failure{Reason: reasonInspection, Detail: strings.Join(faults, ", ")}
}

// conclude counts a result as failed, as registered under a number, or with neither as left to a registrar.
func (s *Service) conclude(p pending, f *failure, number string) error {
	outcome, note := logbook.Done, number
	if f != nil {
		f.Item, outcome, note = p.Item.String(), logbook.Failed, f.Reason
	} else if number == "" {
		note = p.Submission.Hex()
	}
	if err := s.audit(outcome, p.Item.String()+" "+note); err != nil {
		return err
	}
	return s.update(func(r *run) error {
		r.Pending = slices.DeleteFunc(r.Pending, func(q pending) bool { return q == p })
		switch {
		case f != nil:
			r.fail(*f)
		case number != "":
			r.Registered++
		default:
			r.Waiting, r.Undecided = r.Waiting+1, append(r.Undecided, p)
		}
		return nil
	})
}

// countDecided counts the results that were left to a registrar anew, once they are registered, turned down or erased.
func (s *Service) countDecided() error {
	for _, p := range s.current().Undecided {
		sub, here := s.c.Quarantine.Summary(p.Submission)
		if here && slices.Contains(recordinfo.WaitingPhases(), sub.Phase) {
			continue
		}

		err := s.update(func(r *run) error {
			at := slices.Index(r.Undecided, p)
			if at < 0 { // another run has begun
				return nil
			}

			r.Waiting, r.Undecided = r.Waiting-1, slices.Delete(r.Undecided, at, at+1)
			if sub.Phase == intake.Registered {
				r.Registered++
			} else {
				r.fail(failure{Item: p.Item.String(), Reason: reasonWithdrawn})
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// eraseUnwanted removes from the quarantine the results that will never be registered. They have the title and the content of an original
// that may be purged or destroyed.
func (s *Service) eraseUnwanted(context.Context) error {
	for _, sub := range s.c.Quarantine.List(intake.Filter{Phases: []intake.Phase{intake.Inspected, intake.Returned, intake.Refused}}) {
		source, err := recordinfo.SourceOf(s.c.Ledger.State(), sub.Batch)
		if err != nil {
			return err
		}
		if source == nil {
			continue
		}

		mayBeRegistered := convertible(source.Record, source.Item) || mayBeUnblocked(source.Record)
		if sub.Phase == intake.Inspected && mayBeRegistered {
			continue
		}
		if err := s.c.Quarantine.Erase(sub.ID); err != nil {
			return err
		}
	}
	return s.countDecided()
}
