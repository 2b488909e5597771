package offsite

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"dengbei/node/internal/datadir"
	"dengbei/node/nodepb"
	"dengbei/node/space"
	"dengbei/registry"
	"dengbei/registry/catalogue"
)

// Safety answers from the registry and from what audits have found. It walks no repository.
func (s *Service) Safety(ctx context.Context) (*nodepb.SafetyReply, error) {
	plans, err := s.Plans(false)
	if err != nil {
		return nil, err
	}
	holders, err := s.holdersOfCopies()
	if err != nil {
		return nil, err
	}
	var heardSince int64
	if s.cfg.AuditEvery > 0 {
		heardSince = time.Now().Add(-auditSilent * s.cfg.AuditEvery).UnixMilli()
	}
	reply := safetyOf(plans, holders, heardSince)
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
	free, err := space.Free(s.cfg.DataDir)
	reply.FreeBytes, reply.LagSeconds, reply.Recovery = uint64(free), uint64(s.lagState.Age().Seconds()), s.recoveryProgress.Load()
	reply.Days = s.history.With(time.Now(), reply)
	return reply, err
}

// safetyOf counts no holder that has shown nothing since some time.
func safetyOf(plans []*nodepb.RepositoryPlan, holders []*nodepb.Holder, heardSince int64) *nodepb.SafetyReply {
	s := &nodepb.SafetyReply{}
	for i, p := range plans {
		r := &nodepb.RepositorySafety{Repository: p.GetRepository(), Class: p.GetClass().GetName(), SizeBytes: p.GetSizeBytes(),
			Wanted: max(p.GetClass().GetCopies(), 1) - 1}
		proven, whole := int64(0), map[string]bool{}
		for _, h := range holders {
			if h.GetRepository() == p.GetRepository() && h.GetFault() == "" && h.GetDrillProblem() == "" {
				proven = max(proven, h.GetProvenAtMillis())
				if h.GetSequence() >= p.GetSequence() && max(h.GetProvenAtMillis(), h.GetConfirmedAtMillis()) >= heardSince {
					whole[h.GetCentre()] = true
				}
			}
		}
		for _, c := range p.GetCopies() {
			if c.GetRole() == "media" && c.GetSequence() >= p.GetSequence() {
				whole[c.GetCentre()] = true
			}
		}
		r.Copies = uint32(len(whole))
		if s.Repositories = append(s.Repositories, r); i == 0 || proven < s.GetProvenAtMillis() {
			s.ProvenAtMillis = proven
		}
	}
	return s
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
	return datadir.SaveProgress(s.cfg, "history", "days", safety.GetDays())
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
