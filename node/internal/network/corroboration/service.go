// Package corroboration keeps the only voter of a network from vouching for a number that no other centre has. Its server may be put
// back, and would then give that number to another record. docs/design/one-history.md has the reasons.
package corroboration

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"dengbei/node/internal/host/job"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

const (
	// askTimeout is how long the other members have to answer.
	askTimeout = 5 * time.Second

	// A member usually has a checkpoint within milliseconds, so it is asked often at first.
	askOften   = 50 * time.Millisecond
	askSeldom  = time.Second
	usualDelay = 3 * time.Second

	// alarmAfter is longer than a restart of the other centre takes.
	alarmAfter = 5 * time.Minute
)

// everything is the covered size where no second centre is needed.
const everything = math.MaxUint64

// Config is what a [Service] works with.
type Config struct {
	Centre   string
	ServerID string
	Log      *slog.Logger
	State    func() *registry.State

	// Ask returns how far a member is. It is nil for a centre without ports, which certifies alone.
	Ask func(ctx context.Context, serverID string) (*nodepb.PositionReply, error)
}

// Service knows how much of the log a second centre has. It stores nothing, since a snapshot would bring that back. It is safe for
// concurrent use.
type Service struct {
	c       Config
	waivers atomic.Uint64 // counts them, which starts the job

	besideVoters atomic.Pointer[roster] // the last under which another member had a vote

	mu          sync.Mutex // guards the rest
	confirmed   uint64     // size of the longest checkpoint that another member has shown
	behindSince time.Time  // since when no member shows a longer one; zero while none is awaited
	waivedAt    time.Time  // zero unless two officers have waived the rule for this outage
}

// roster names the members of a state at one time.
type roster struct {
	state   *registry.State
	version uint64
}

// New returns the service.
func New(c Config) *Service { return &Service{c: c} }

// partners are the centres of which one must have an entry.
type partners struct {
	servers  []string // IDs of those that can be asked
	replaced []string // codes of those that are being replaced: they count, and have no server
}

func (p partners) none() bool { return len(p.servers)+len(p.replaced) == 0 }

// others returns no partners unless this server is the only voter: any other centre's statement is committed by a second one.
func (s *Service) others() (others partners, _ error) {
	state := s.c.State()
	now := roster{state, state.Roster()}
	if last := s.besideVoters.Load(); last != nil && *last == now { // this is asked at every commit
		return partners{}, nil
	}

	members, err := state.Members()
	if err != nil || s.c.Ask == nil {
		return partners{}, err
	}

	for _, m := range members {
		switch {
		case registry.MemberID(m) == s.c.ServerID:
		case m.GetVoter():
			s.besideVoters.Store(&now)
			return partners{}, nil
		default:
			others.servers = append(others.servers, registry.MemberID(m))
		}
	}

	awaited, err := s.c.State().BeingReplaced()
	for _, m := range awaited {
		others.replaced = append(others.replaced, m.GetCode())
	}
	return others, err
}

// Refusal says why a number that is not covered gets no paper, and names the way on. It matches [rpc.ErrNotPublished].
func (s *Service) Refusal() error {
	return s.reason(message.New("certificate.alone")).Wrap(rpc.ErrNotPublished)
}

// reason returns the usual message, unless the only other centres are being replaced.
func (s *Service) reason(usual *message.Message) *message.Message {
	if others, err := s.others(); err == nil && len(others.servers) == 0 && len(others.replaced) > 0 {
		return message.New("certificate.partner_replaced", "centre", others.replaced[0])
	}
	return usual
}

// Covered returns the size of the log up to which this centre may vouch for numbers.
func (s *Service) Covered() (uint64, error) {
	others, err := s.others()
	if err != nil {
		return 0, err
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if others.none() || s.isWaived() {
		return everything, nil
	}
	return s.confirmed, nil
}

// Provisional reports whether the number of a record may still change, because this centre has registered it and no second one has it.
func (s *Service) Provisional(rec *registrypb.Record) (bool, error) {
	if rec.GetStatementSignature() != "" || rec.GetAuthority() != s.c.Centre {
		return false, nil
	}
	covered, err := s.Covered()
	return rec.GetSeq() >= covered, err
}

// Await returns nil once a position of the log is covered. It waits no longer than that usually takes, and then returns an error
// matching [rpc.ErrNotPublished].
func (s *Service) Await(ctx context.Context, seq uint64) error {
	deadline := time.Now().Add(usualDelay)
	for ctx.Err() == nil {
		covered, err := s.Covered()
		if err != nil || seq < covered {
			return err
		}
		if time.Now().After(deadline) {
			return s.Refusal()
		}
		job.Sleep(ctx, askOften)
	}
	return ctx.Err()
}

// Job asks the other members for each new checkpoint. changed delivers when the registry has changed.
func (s *Service) Job(changed func() <-chan struct{}) job.Job {
	return job.Job{
		Name: "corroboration", Changed: changed, Version: s.waivers.Load, Run: s.run,
		Retry: job.Backoff{First: askSeldom}, Failure: job.Warn("it is not known whether a second centre has the newest entries"),
	}
}

func (s *Service) run(ctx context.Context) (next time.Duration, err error) {
	others, err := s.others()
	if err != nil {
		return 0, err
	}
	published, err := s.publishedSize()
	if err != nil {
		return 0, err
	}

	s.mu.Lock()
	if others.none() {
		s.behindSince, s.waivedAt = time.Time{}, time.Time{}
	}
	confirmed, waived := s.confirmed, s.isWaived()
	s.mu.Unlock()

	// A waiver needs watching also while nothing is registered, or it would outlast its outage.
	if upToDate := confirmed >= published && !waived; upToDate || others.none() {
		return 0, nil
	}
	return s.note(s.longestShown(ctx, others.servers, published), published), nil
}

func (s *Service) publishedSize() (uint64, error) {
	cp, err := s.c.State().LatestCheckpoint()
	if errors.Is(err, registry.ErrNotFound) {
		return 0, nil
	}
	return cp.GetSize(), err
}

// note takes in the longest checkpoint that a member has just shown, and returns when to ask again.
func (s *Service) note(shown, published uint64) (next time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if shown >= published {
		if !s.waivedAt.IsZero() {
			s.c.Log.Info("a second centre has the registry again, so certificates wait for it as before")
		}
		s.confirmed, s.behindSince, s.waivedAt = max(s.confirmed, shown), time.Time{}, time.Time{}
		return 0
	}

	if advanced := shown > s.confirmed; advanced || s.behindSince.IsZero() {
		s.confirmed, s.behindSince = max(s.confirmed, shown), time.Now()
	}
	if time.Since(s.behindSince) < usualDelay {
		return askOften
	}
	return askSeldom
}

// longestShown asks members, all at once, and returns as soon as one has a checkpoint of the wanted size.
func (s *Service) longestShown(ctx context.Context, members []string, wanted uint64) (longest uint64) {
	var asking sync.WaitGroup
	defer asking.Wait()
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()

	sizes := make(chan uint64, len(members))
	for _, id := range members {
		asking.Go(func() { sizes <- s.shownBy(ctx, id) })
	}

	for range members {
		if longest = max(longest, <-sizes); longest >= wanted {
			break
		}
	}
	return longest
}

// shownBy returns the size of a member's newest checkpoint, or 0 if it is silent or that checkpoint is none of this log. Indexes and
// terms would not do, since a server that was put back uses them again.
func (s *Service) shownBy(ctx context.Context, serverID string) uint64 {
	at, err := s.c.Ask(ctx, serverID)
	if err != nil { // silence has alarms of its own
		return 0
	}

	root, err := s.c.State().Root(at.GetPublishedSize())
	if err != nil || !bytes.Equal(root[:], at.GetPublishedRoot()) {
		return 0
	}
	return at.GetPublishedSize()
}

// Alarms says that certificates have waited for long.
func (s *Service) Alarms(now time.Time) ([]error, error) {
	s.mu.Lock()
	overdue := !s.behindSince.IsZero() && now.Sub(s.behindSince) >= alarmAfter
	s.mu.Unlock()
	if !overdue {
		return nil, nil
	}

	covered, err := s.Covered()
	if err != nil {
		return nil, err
	}
	waiting, err := s.c.State().Unsigned(s.c.Centre, covered, 1)
	if err != nil || len(waiting) == 0 {
		return nil, err
	}
	return []error{s.reason(message.New("certificate.waits", "record", waiting[0].GetNumber()))}, nil
}
