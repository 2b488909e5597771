package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"dengbei/node/internal/host/job"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

const (
	// ClockTolerance is how far the leader's clock may be from the other voters'.
	ClockTolerance = 5 * time.Minute

	// MaxAhead is how far the time of an entry may be ahead of a voter's clock. It is larger, for both clocks may be wrong a little.
	MaxAhead = time.Hour

	clockEvery  = 30 * time.Second
	clockAnswer = 2 * time.Second // how long the others have to tell the time
)

// LatestAcceptable returns the latest date of an entry that a voter lets into its log. What does not move the registry's time does no
// harm. Nor does a server judge the entries up to its own enrolment or promotion: they were committed without it.
func LatestAcceptable(state *registry.State, serverID string, now time.Time) (millis int64) {
	m, err := state.MemberByServerID(serverID)
	if errors.Is(err, registry.ErrNotFound) || err == nil && !m.GetVoter() {
		return math.MaxInt64
	}
	return max(now.Add(MaxAhead).UnixMilli(), state.NowMillis())
}

// ReachedByVoters returns the latest time of the registry that a majority of the voters has reached without the one that asks, or 0.
// Entries up to that were committed while it was away, and refusing them would only keep it out. The leader's word alone is not enough.
func ReachedByVoters(ctx context.Context, peers *rpc.Peers, state *registry.State, serverID string) (millis int64) {
	voters, err := state.Voters()
	majority := len(voters)/2 + 1
	if err != nil || len(voters) <= majority {
		return 0
	}

	ctx, cancel := context.WithTimeout(ctx, clockAnswer)
	defer cancel()
	reached := make([]int64, len(voters))
	var wg sync.WaitGroup
	for i, m := range voters {
		if registry.MemberID(m) == serverID {
			continue
		}
		wg.Go(func() {
			if client, err := peers.Peering(registry.MemberID(m)); err == nil {
				reply, _ := client.Clock(ctx, &nodepb.ClockRequest{}) // who does not answer has reached nothing
				reached[i] = reply.GetRegistryMillis()
			}
		})
	}
	wg.Wait()

	slices.Sort(reached)
	return reached[len(reached)-majority]
}

// clock keeps a leader whose clock is wrong from proposing. Registry time never runs back, so a single entry from the future
// would stay in it for ever.
type clock struct {
	term   func() uint64
	leads  func() bool
	others func(context.Context) []time.Duration // how far the other voters' clocks are ahead of this one, of those that answer
	leave  func(context.Context) error           // hands leadership over
	alarm  func(what *message.Message, err error)
	log    *slog.Logger

	asking sync.Mutex // held while the others are asked

	mu      sync.Mutex // guards the rest, held for an instant
	in      uint64     // term of the last comparison, 0 before the first
	at      time.Time  // when that began
	wall    time.Time  // the same by the system's clock alone, which may be set
	verdict error
}

// job compares again and again while this node leads.
func (c *clock) job() job.Job {
	return job.Job{Name: "clock", Delay: clockEvery, Every: clockEvery, When: c.leads, Run: job.Plain(func(ctx context.Context) error {
		c.asking.Lock()
		defer c.asking.Unlock()
		if err := c.compare(ctx); err != nil {
			return job.Handled(err)
		}
		return nil
	})}
}

// clockSetting returns a function whose result changes when the wall clock is set.
func clockSetting() func() uint64 {
	start := time.Now()
	return func() uint64 {
		now := time.Now()
		return uint64((now.Round(0).Sub(start) - now.Sub(start)) / ClockTolerance)
	}
}

// Fit returns nil if this leader's clock is right, as far as the other voters can tell. When leadership is new, or the clock was set, it
// waits until they were asked: they take no entry from the future, and none behind it, so that the registry would stand still.
func (c *clock) Fit(ctx context.Context) error {
	if known, err := c.known(); known {
		return err
	}
	c.asking.Lock()
	defer c.asking.Unlock()
	if known, err := c.known(); known {
		return err
	}
	return c.compare(ctx)
}

// known returns the verdict of this term, if there is one and the clock was not set since.
func (c *clock) known() (bool, error) {
	term := c.term()
	c.mu.Lock()
	defer c.mu.Unlock()
	set := time.Now().Round(0).Sub(c.wall) - time.Since(c.at)
	return c.in == term && set.Abs() < ClockTolerance, c.verdict
}

// compare asks the others. c.asking is held.
func (c *clock) compare(ctx context.Context) error {
	term, now := c.term(), time.Now()
	verdict := JudgeClock(c.others(ctx))
	c.mu.Lock()
	before := c.verdict
	c.in, c.at, c.wall, c.verdict = term, now, now.Round(0), verdict
	c.mu.Unlock()
	if verdict == nil {
		return nil
	}
	if before == nil {
		c.alarm(message.New("node.clock"), verdict)
	}
	if err := c.leave(context.WithoutCancel(ctx)); err != nil {
		c.log.Warn("leadership not handed over", "err", err)
	}
	return verdict
}

// JudgeClock says whether a clock is wrong, by how far others are ahead of it. Of two that differ, with nobody to tell who is right,
// the one that is ahead counts as wrong: the other does no harm.
func JudgeClock(others []time.Duration) error {
	ahead, behind := 0, 0
	for _, d := range others {
		switch {
		case d < -ClockTolerance:
			ahead++
		case d > ClockTolerance:
			behind++
		}
	}
	switch n := len(others) + 1; {
	case 2*ahead >= n:
		return fmt.Errorf("%d of %d other voters are more than %s behind: %w", ahead, len(others), ClockTolerance, rpc.ErrNoLeader)
	case 2*behind > n:
		return fmt.Errorf("%d of %d other voters are more than %s ahead: %w", behind, len(others), ClockTolerance, rpc.ErrNoLeader)
	}
	return nil
}

// newClock compares with the voters that the registry names.
func (s *Service) newClock() *clock {
	return &clock{
		term: s.raft.Term, leads: s.raft.IsLeader, others: s.otherClocks, alarm: s.incidents.For(alarm.Clock), log: s.log,
		leave: func(ctx context.Context) error { return s.raft.TransferLeadership(ctx, "") },
	}
}

func (s *Service) otherClocks(ctx context.Context) []time.Duration {
	voters, err := s.ledger.State().Voters()
	if err != nil {
		s.log.Warn("clocks are not compared", "err", err)
		return nil
	}
	return slices.Collect(maps.Values(s.askClocks(ctx, voters)))
}

// askClocks returns by server ID how far the clocks of some members are ahead of this one, of those that answer.
func (s *Service) askClocks(ctx context.Context, members []*registrypb.Member) map[string]time.Duration {
	ctx, cancel := context.WithTimeout(ctx, clockAnswer)
	defer cancel()
	answers := make([]*time.Duration, len(members))
	var wg sync.WaitGroup
	for i, m := range members {
		if registry.MemberID(m) == s.serverID {
			continue
		}
		wg.Go(func() {
			client, err := s.peers.Peering(registry.MemberID(m))
			if err != nil {
				return
			}
			asked := time.Now()
			reply, err := client.Clock(ctx, &nodepb.ClockRequest{})
			if err != nil {
				return // who does not answer does not count
			}
			d := clockOffset(time.UnixMilli(reply.GetNowMillis()), asked, time.Now())
			answers[i] = &d
		})
	}
	wg.Wait()
	out := map[string]time.Duration{}
	for i, d := range answers {
		if d != nil {
			out[registry.MemberID(members[i])] = *d
		}
	}
	return out
}

// clockOffset returns how far another clock is ahead at least. It was read at some time during a call, in which this machine may have
// been suspended, or its clock corrected.
func clockOffset(other, asked, answered time.Time) time.Duration {
	a, b := other.Sub(asked), other.Sub(answered)
	return max(min(a, b), min(max(a, b), 0))
}
