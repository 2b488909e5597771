package recovery

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/officer/escrow"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// takeover is the stored result of fetching and verifying a closed centre's records.
type takeover struct {
	Done    bool   `json:"done"`
	Records uint64 `json:"records"`
	Faults  uint64 `json:"faults"`
}

// describeTakeover adds how far this node is with a closure that it has accepted. A later enrolment gets the records by its recovery.
func (s *Service) describeTakeover(x *nodepb.CentreClosure) error {
	if s.ledger.State().Closure(x.GetCode()).GetAcceptedBy() != registry.MemberID(s.network.GetMember()) {
		return nil
	}
	var t takeover
	err := datadir.LoadProgress(s.cfg, s.log, datadir.Takeovers, x.GetCode(), &t)
	if x.State = "fetching"; t.Done {
		x.State, x.Records, x.Faults = "checked", t.Records, t.Faults
	} else if failure := s.takeoverErr.Load(); failure != nil && *failure != nil {
		x.WaitsFor = (*failure).Error()
	}
	return err
}

func (s *Service) takeoverJob() job.Job {
	return job.Job{
		Name: "takeover", Version: func() uint64 { return uint64(len(s.ledger.State().Kept(s.cfg.Centre))) },
		Retry: job.Backoff{First: time.Second, Max: time.Minute}, Failure: job.Alarm(alarm.Failure, message.New("closure.unfinished")),
		Run: job.Plain(func(ctx context.Context) error {
			var err error // not the result, which changes while others read this
			for _, code := range s.ledger.State().Kept(s.cfg.Centre)[1:] {
				if err == nil {
					err = s.takeOver(ctx, code)
				}
			}
			s.takeoverErr.Store(&err)
			if ledger.Unavailable(err) { // the closed centre may have led; an outage that lasts has its own alarm
				return job.Handled(err)
			}
			return err
		}),
	}
}

// takeOver recovers a closed centre's records here, unless that is done. It can be repeated at any point.
func (s *Service) takeOver(ctx context.Context, code string) error {
	x := &nodepb.CentreClosure{Code: code}
	if err := s.describeTakeover(x); err != nil || x.GetState() != "fetching" {
		return err
	}
	s.recoverMu.Lock()
	defer s.recoverMu.Unlock()
	r := NewSession(s, nil, func(string, uint64, uint64) error { return ctx.Err() })
	r.closed, r.Patience = code, 0 // the job retries, and must not keep out a recovery that gives up a holder
	var err error
	if r.without, err = s.withGivenUp(nil); err != nil {
		return err
	}
	if err := r.Keys(nil); err != nil {
		return err
	}
	s.catalogue.Refill()
	repos, err := s.ledger.State().Repositories(s.cfg.Centre)
	if err != nil {
		return err
	}
	others := func(repo *registrypb.Repository) bool { return !r.covers(registry.FirstOwner(repo.GetId())) }
	if err := r.fetchAll(ctx, slices.DeleteFunc(slices.Clone(repos), others)); err != nil {
		return err
	}
	s.pipeline.Poke()
	if err := r.registerLosses(ctx, repos); err != nil {
		return err
	}
	if err := r.Verify(ctx); err != nil {
		return err
	}
	faults := len(r.Report.GetLost()) + len(r.Report.GetMismatches())
	return datadir.SaveProgress(s.cfg, datadir.Takeovers, code, takeover{Done: true, Records: r.Report.GetRecords(), Faults: uint64(faults)})
}

// covers reports whether the session brings back an authority's records.
func (r *Session) covers(authority string) bool {
	state := r.service.ledger.State()
	if r.closed == "" {
		return state.CentreOf(authority) == r.service.cfg.Centre
	}
	offers := state.Handovers(authority)
	return len(offers) > 0 && offers[len(offers)-1].GetCode() == r.closed
}

// addClosedKeys stores the sealing keys of the centres that this one has taken over, and adds their passwords to b. The newest closure
// comes first, as its keys open those before it.
func (s *Service) addClosedKeys(b *escrow.Bundle) error {
	state, passwords := s.ledger.State(), map[string]string{}
	for _, c := range slices.Backward(state.DivisionState().GetClosures()) {
		a := c.GetAcceptance()
		if state.CentreOf(a.GetCode()) != s.cfg.Centre {
			continue
		}
		plain, err := s.keys.Unseal(a.GetSealedKeys())
		if err != nil {
			continue // the report names each repository without a password
		}
		var closed escrow.Bundle
		if err := json.Unmarshal(plain, &closed); err != nil {
			return fmt.Errorf("keys of centre %s: %w", a.GetCode(), err)
		}
		if err := s.keys.AddRecovered(closed.Sealing); err != nil {
			return err
		}
		maps.Copy(passwords, closed.Passwords)
	}
	maps.Copy(passwords, b.Passwords)
	b.Passwords = passwords
	return nil
}
