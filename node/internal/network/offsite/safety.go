package offsite

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/host/diskspace"
	"dengbei/node/internal/store/assignment"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/catalogue"
)

// Safety answers from the registry and from what audits have found. It walks no repository.
func (s *Service) Safety(ctx context.Context) (*nodepb.SafetyReply, error) {
	plans, err := s.plans(false)
	if err != nil {
		return nil, err
	}
	reply := &nodepb.SafetyReply{}
	for i, p := range plans {
		f, err := s.findings(p)
		if err != nil {
			return nil, err
		}
		r := p.assess(f, p.needed)
		r.AcknowledgedUntilMillis = s.acknowledgedUntil(r, time.Now())
		if reply.Repositories = append(reply.Repositories, r); i == 0 || f.provenAt() < reply.GetProvenAtMillis() {
			reply.ProvenAtMillis = f.provenAt()
		}
	}
	if len(plans) == 0 {
		if reply.Outlook, err = s.outlook(); err != nil {
			return nil, err
		}
	}
	if carriers, err := s.AllCarriers(); err == nil { // the page of carriers says why they cannot be listed
		beforeSplit, err := s.SetsBeforeSplit(carriers)
		if err != nil {
			return nil, err
		}
		reply.Sets = setStandings(carriers, plans, beforeSplit, time.Now())
	}
	if reply.Drives, err = s.seedings(plans); err != nil {
		return nil, err
	}
	newest, _, err := s.catalogue.List(ctx, catalogue.Filter{Authorities: s.ledger.State().Kept(s.cfg.Centre), Limit: 1})
	if err != nil {
		return nil, err
	}
	for _, row := range newest {
		rec, err := s.ledger.State().RecordBySeq(row.Seq)
		if err != nil {
			return nil, err
		}
		reply.BackedUpAtMillis = rec.GetRegisteredAtMillis()
	}
	free, err := diskspace.Free(s.cfg.DataDir)
	reply.FreeBytes, reply.LagSeconds, reply.Recovery = uint64(free), uint64(s.lagState.Age().Seconds()), s.recoveryProgress.Load()
	reply.Days = s.history.With(time.Now(), reply)
	return reply, err
}

// provenAt returns when a holder against which nothing has spoken since last passed an audit.
func (f findings) provenAt() (millis int64) {
	for _, h := range f.holders {
		if h.GetFault() == "" && h.GetDrillProblem() == "" {
			millis = max(millis, h.GetProvenAtMillis())
		}
	}
	return millis
}

// outlook says how the agreements would protect the first record of the standard class.
func (s *Service) outlook() (*nodepb.RepositorySafety, error) {
	facts, err := assignment.Read(&s.ledger.State().Reader)
	if err != nil {
		return nil, err
	}
	p, err := s.plan(facts, s.unmade("standard"))
	if err != nil {
		return nil, err
	}
	r := p.assess(findings{}, 0)
	r.Repository, r.Copies = "", 0
	r.AcknowledgedUntilMillis = s.acknowledgedUntil(r, time.Now())
	return r, nil
}

// Sufficient reports whether no alarm says that a repository falls short of its class. Before the first record it goes by the outlook.
func (s *Service) Sufficient() (bool, error) {
	plans, err := s.plans(false)
	if err != nil {
		return false, err
	}
	if len(plans) > 0 {
		warnings, _ := s.warningsOf(plans, time.Now()) // the alarms have the error
		return len(warnings) == 0, nil
	}

	r, err := s.outlook()
	return r.GetMet() || r.GetAcknowledgedUntilMillis() != 0, err
}

// history is how size and lag have gone, day by day. It serves pictures, and is lost with the machine.
type history struct {
	mu   sync.Mutex    // guards the rest
	days []*nodepb.Day // of which none is changed
}

// With takes in how things are now, and returns all days.
func (h *history) With(now time.Time, s *nodepb.SafetyReply) []*nodepb.Day {
	const kept = 730
	today := &nodepb.Day{Day: registry.FormatTime(now.UnixMilli())[:len(time.DateOnly)], LagSeconds: s.GetLagSeconds()}
	for _, r := range s.GetRepositories() {
		today.SizeBytes += r.GetSizeBytes()
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	i, found := slices.BinarySearchFunc(h.days, today, func(a, b *nodepb.Day) int { return strings.Compare(a.GetDay(), b.GetDay()) })
	if found {
		today.LagSeconds, h.days[i] = max(today.GetLagSeconds(), h.days[i].GetLagSeconds()), today
	} else if today.GetSizeBytes() > 0 {
		h.days = slices.Insert(h.days, i, today)
	}
	h.days = h.days[max(0, len(h.days)-kept):]
	return slices.Clone(h.days)
}

func (s *Service) noteDay(ctx context.Context) error {
	safety, err := s.Safety(ctx)
	if err != nil || len(safety.GetDays()) == 0 {
		return err
	}
	return datadir.SaveProgress(s.cfg, datadir.History, "days", safety.GetDays())
}

// RecoveryProgress returns how far the last recovery since the node's start is; nil if there was none.
func (s *Service) RecoveryProgress() *nodepb.RecoveryProgress { return s.recoveryProgress.Load() }

// NoteRecovery keeps how far a recovery is, for those who have not started it.
func (s *Service) NoteRecovery(p *nodepb.RecoveryProgress) {
	p.SinceMillis = time.Now().UnixMilli()
	if last := s.recoveryProgress.Load(); last.GetPhase() == p.GetPhase() && last.GetDone() <= p.GetDone() {
		p.SinceMillis = last.GetSinceMillis()
	}
	s.recoveryProgress.Store(p)
}
