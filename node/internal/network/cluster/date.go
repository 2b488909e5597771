package cluster

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"dengbei/node/internal/host/beijing"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/host/job"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

const (
	compareEvery = time.Minute
	compareAgain = 10 * time.Second // while clocks differ, or the date is in doubt
	comparedFor  = 2 * compareEvery // the job renews a comparison before that

	// askedFirst is how many members are asked at least. All are asked only if none of these agrees.
	askedFirst = 3

	// staleAfter is how far the time of an idle registry may fall behind. A restart would otherwise look like a step of the clock.
	staleAfter = 6 * time.Hour
)

// comparison is what the members in reach said of the time.
type comparison struct {
	at      time.Time
	offsets map[string]time.Duration // by server ID: how far that clock is ahead of this one
}

// differing returns the server IDs of those whose clocks differ from this one.
func (c *comparison) differing() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(c.offsets)), func(id string) bool { return c.offsets[id].Abs() <= ClockTolerance })
}

// isOutvoted reports whether at least as many clocks differ from this one as show its time. In a pair that holds at both centres.
func (c *comparison) isOutvoted() bool {
	differ := len(c.differing())
	return differ > len(c.offsets)-differ
}

// dates compares this node's clock with those of the members, with or without a vote.
type dates struct {
	asking sync.Mutex // held while the others are asked
	last   atomic.Pointer[comparison]
}

// dateJob compares the clocks at every node, and at the leader keeps the registry's time from falling behind.
func (s *Service) dateJob() job.Job {
	return job.Job{
		Name: "own-clock", Every: compareEvery, Version: clockSetting(), Restless: true, Failure: job.Warn("clocks are not compared"),
		Run: func(ctx context.Context) (time.Duration, error) {
			if err := s.CompareClocks(ctx, 0); err != nil {
				return 0, err
			}
			if s.ledger.DateInDoubt() || s.dates.last.Load().isOutvoted() {
				return compareAgain, nil
			}

			if s.raft.IsLeader() && !s.ledger.KnowsClock(staleAfter) {
				if err := s.noteTime(ctx); err != nil {
					s.log.Debug("the registry's time stays behind for now", "err", err)
				}
			}
			return 0, nil
		},
	}
}

// CompareClocks asks the members for the time, unless the last answers are younger than maxAge.
func (s *Service) CompareClocks(ctx context.Context, maxAge time.Duration) error {
	isFresh := func() bool {
		last := s.dates.last.Load()
		return last != nil && s.ledger.Now().Round(0).Sub(last.at).Abs() < maxAge
	}
	if isFresh() { // without waiting for a comparison that is under way
		return nil
	}

	s.dates.asking.Lock()
	defer s.dates.asking.Unlock()
	if isFresh() {
		return nil
	}

	first, rest, err := s.toCompareWith()
	if err != nil {
		return err
	}
	began := s.ledger.Now()
	c := &comparison{at: began.Round(0), offsets: s.askClocks(ctx, first)}
	if len(c.differing()) == len(c.offsets) {
		maps.Copy(c.offsets, s.askClocks(ctx, rest))
	}

	// Silence for want of time is no absence, and what was said of a clock does not hold once it is set.
	if err := ctx.Err(); err != nil {
		return err
	}
	if now := s.ledger.Now(); (now.Round(0).Sub(c.at) - now.Sub(began)).Abs() < ClockTolerance {
		s.ledger.NoteClocks(slices.Collect(maps.Values(c.offsets)))
	}
	s.dates.last.Store(c)
	return nil
}

// BelievesClock is [ledger.Ledger.BelievesClock] once the members have been asked about the clock as it is set now.
func (s *Service) BelievesClock(ctx context.Context) bool {
	return s.CompareClocks(ctx, comparedFor) == nil && s.ledger.BelievesClock()
}

// toCompareWith divides the other members. The first are the voters, and if those are few the members after this one by code.
func (s *Service) toCompareWith() (first, rest []*registrypb.Member, _ error) {
	all, err := s.ledger.State().Members()
	own := slices.IndexFunc(all, func(m *registrypb.Member) bool { return registry.MemberID(m) == s.serverID })
	for _, m := range slices.Concat(all[own+1:], all[:max(own, 0)]) {
		if m.GetVoter() {
			first = append(first, m)
		} else {
			rest = append(rest, m)
		}
	}

	more := min(max(askedFirst-len(first), 0), len(rest))
	return append(first, rest[:more]...), rest[more:], err
}

// noteTime brings the registry's time up to the leader's, by a command that changes nothing else.
func (s *Service) noteTime(ctx context.Context) error {
	_, err := s.ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_NoteKeys{NoteKeys: &registrypb.NoteKeys{}}})
	return err
}

func inBeijing(t time.Time) string { return t.In(beijing.Zone).Format("2006-01-02 15:04") }

// dateQuestion returns what officers are asked while this node leads and its date is in doubt, or nil.
func (s *Service) dateQuestion() *message.Message {
	if !s.raft.IsLeader() || s.dates.last.Load() == nil || !s.ledger.DateInDoubt() {
		return nil
	}
	return message.New("node.date_unconfirmed", "time", inBeijing(s.ledger.Now()), "known", inBeijing(s.ledger.Date()))
}

// ClockAlarms says whether this clock differs from the others, has taken a step that waits for an officer, or is behind the registry.
func (s *Service) ClockAlarms() (found []error) {
	// The texts name no present time, or each minute would bring a new alarm.
	if s.dateQuestion() != nil {
		found = append(found, message.New("node.date_in_doubt"))
	}
	if c := s.dates.last.Load(); c != nil && c.isOutvoted() {
		ids := c.differing()
		minutes := c.offsets[ids[0]].Abs().Round(time.Minute) / time.Minute
		found = append(found, message.New("node.clock_differs", "centre", codeOf(ids[0]), "minutes", fmt.Sprint(int64(minutes))))
	}
	if s.ledger.RegistryAhead() {
		day := time.UnixMilli(s.ledger.State().NowMillis()).In(beijing.Zone).Format(time.DateOnly)
		found = append(found, message.New("registry.ahead", "date", day))
	}
	return found
}

func codeOf(serverID string) string {
	code, _, _ := strings.Cut(serverID, "-")
	return code
}

// DueDate reminds officers of a date that waits for them.
func (s *Service) DueDate(_, _ time.Time) ([]*nodepb.DueItem, error) {
	question := s.dateQuestion()
	if question == nil {
		return nil, nil
	}
	return []*nodepb.DueItem{call.Remind(&nodepb.DueItem{Kind: "date", Subject: s.cfg.Centre}, question)}, nil
}

// ConfirmDate lets the registry's time follow this node's clock, if that shows the day which an officer has given.
func (s NetworkServer) ConfirmDate(ctx context.Context, req *nodepb.ConfirmDateRequest) (*nodepb.ConfirmDateReply, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	if _, err := time.Parse(time.DateOnly, req.GetDay()); err != nil {
		return nil, fmt.Errorf("day %.20q: want YYYY-MM-DD: %w", req.GetDay(), rpc.ErrInvalid)
	}
	switch leader := s.raft.Leader(); {
	case leader == "":
		return nil, rpc.ErrNoLeader
	case leader != s.serverID:
		return nil, message.New("node.date_elsewhere", "centre", codeOf(leader)).Wrap(rpc.ErrState)
	}
	if now := s.ledger.Now(); now.In(beijing.Zone).Format(time.DateOnly) != req.GetDay() {
		return nil, message.New("node.other_date", "time", inBeijing(now)).Wrap(rpc.ErrState)
	}

	// The command makes the step durable.
	s.ledger.TrustClock()
	if err := s.noteTime(ctx); err != nil {
		return nil, err
	}
	return &nodepb.ConfirmDateReply{RegistryMillis: s.ledger.State().NowMillis()}, nil
}
