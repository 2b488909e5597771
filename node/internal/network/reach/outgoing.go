package reach

import (
	"context"
	"slices"
	"time"

	"dengbei/node/internal/host/job"
	"dengbei/node/nodepb"
	"dengbei/registry/registrypb"
)

// The enrolment finds out whether a member accepts connections. Firewalls change, so a running member finds it out again.

const (
	// closedAfterRounds is long enough for the alarm to be seen first, and for a gateway to restart.
	closedAfterRounds = 8

	retestEvery = 10 * time.Minute
)

// isOutgoingOnly reports whether this node needs tunnels, which the registry may not say yet.
func (s *Service) isOutgoingOnly() bool {
	own, _ := s.c.Members.Member(s.c.ServerID) // one that is not known has no flag
	return own.GetOutgoingOnly() || s.closedRounds.Load() >= closedAfterRounds
}

func (s *Service) tunnelsJob() job.Job {
	return job.Job{
		Name: "tunnels", Changed: s.c.Ledger.Changed, Every: 5 * time.Second, Restless: true, Pause: time.Second,
		Run: job.Plain(func(context.Context) error {
			s.c.Tunnels.Keep(s.isOutgoingOnly() && !s.c.IsSuperseded()) // a hub keeps the first that comes
			return nil
		}),
	}
}

// noteIncoming counts the rounds in which this member without a vote had no leader, although it reached a voter that could not call back.
func (s *Service) noteIncoming(tests []*nodepb.PeerReachability) {
	own, _ := s.c.Members.Member(s.c.ServerID)
	isOneWay := func(p *nodepb.PeerReachability) bool { return p.GetIncoming() != nil && !connected(p.GetIncoming()) }

	switch {
	case own.GetVoter(), own.GetOutgoingOnly():
		s.closedRounds.Store(0)
	case s.isOutgoingOnly(): // the tunnel has brought the leader back, and the change is yet to be registered
	case !s.c.HasQuorum() && slices.ContainsFunc(tests, isOneWay):
		s.closedRounds.Add(1)
	default:
		s.closedRounds.Store(0)
	}
}

// staysOutgoingOnly decides the kind that this node registers. It accepts connections again once every voter has called it back.
func (s *Service) staysOutgoingOnly(ctx context.Context, own *registrypb.Member, address string) bool {
	if !own.GetOutgoingOnly() {
		s.tested = time.Now()
		return s.isOutgoingOnly() && !own.GetVoter()
	}
	if time.Since(s.tested) < retestEvery || !s.c.HasQuorum() {
		return true
	}

	s.tested = time.Now()
	return slices.ContainsFunc(s.announce(ctx, s.otherVoters(), address), func(c *nodepb.Connection) bool { return !connected(c) })
}
