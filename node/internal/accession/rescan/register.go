package rescan

import (
	"context"
	"errors"
	"slices"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/accession/ingest"
	"dengbei/node/internal/holdings/inspection"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/store/storage"
	"dengbei/node/nodepb"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
)

// Outcome is what came of a scan that two officers have approved before its inspection.
type Outcome int

// The outcomes.
const (
	Registered Outcome = iota + 1
	AtDesk             // the inspection has found something, so it waits for a registrar
	Refused
	Overtaken // see [Batch.FromSource]
)

// Register submits a batch, and accepts it in the name of a second officer if the inspection finds nothing. Otherwise it tries each half,
// so that one scan holds up no other. It returns the outcome of each scan, and may be repeated for those that are not registered.
func (s *Service) Register(ctx context.Context, b Batch, second identity.Subject) ([]Outcome, error) {
	outcome := Refused
	id, err := s.Submit(ctx, b)
	if err == nil {
		outcome, err = s.settle(ctx, id, second)
	} else if errors.Is(err, recordinfo.ErrOvertaken) {
		outcome = Overtaken
	}
	if _, refused := errors.AsType[Refusal](err); err != nil && !refused {
		return nil, err
	}
	if outcome == Registered || len(b.Scans) == 1 {
		return slices.Repeat([]Outcome{outcome}, len(b.Scans)), nil
	}

	if outcome == AtDesk {
		if err := s.c.Quarantine.Erase(id); err != nil {
			return nil, err
		}
	}
	var all []Outcome
	for half := range slices.Chunk(b.Scans, (len(b.Scans)+1)/2) {
		b.Scans = half
		outcomes, err := s.Register(ctx, b, second)
		if err != nil {
			return nil, err
		}
		all = append(all, outcomes...)
	}
	return all, nil
}

// settle follows a submission until it is registered and listed, or needs a person.
func (s *Service) settle(ctx context.Context, id digest.Digest, second identity.Subject) (Outcome, error) {
	for {
		changed := s.c.Pipeline.Changed()
		state, err := s.c.Quarantine.Load(id)
		switch {
		case slices.ContainsFunc(state.Reasons, func(r intake.Reason) bool { return r.Item == ingest.ReasonOvertaken }):
			return Overtaken, nil
		case storage.IsNotExist(err), state.Phase == intake.Returned, state.Phase == intake.Refused:
			return Refused, nil
		case err != nil:
			return 0, err
		case state.Phase == intake.Registered:
			err := s.c.Ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE)
			s.c.Lists.Await(ctx)
			return Registered, err
		case state.Phase == intake.Inspected:
			if clean, err := s.isClean(state); !clean {
				return AtDesk, err
			}
			if err := s.c.Pipeline.Decide(id, "accept", second, nil); err != nil {
				return 0, err
			}
		}

		select {
		case <-ctx.Done():
			return 0, ctx.Err()
		case <-changed:
		case <-time.After(5 * time.Second):
			if why := s.c.Pipeline.LastError(id); why != "" {
				return 0, errors.New(why)
			}
		}
	}
}

// isClean reports whether an inspection has left nothing that would set an imported item aside.
func (s *Service) isClean(state intake.State) (bool, error) {
	text, err := s.c.Quarantine.Report(state.ID)
	if err != nil {
		return false, err
	}
	report, err := fournature.ParseReport(text)
	if err != nil {
		return false, err
	}
	scheme, _, err := inspection.OfUnit(s.c.Node.Current().Inspection, state.Registrant)
	if err != nil {
		return false, err
	}

	sound := report.Overall == fournature.Pass || report.Overall == fournature.Warn
	return sound && !state.OfficerOnly && !report.Secret() && len(report.Obstacles(scheme)) == 0, nil
}
