package witnessing

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"google.golang.org/grpc"

	"dengbei/node/consensus"
	"dengbei/node/identity"
	"dengbei/node/internal/host/declaration"
	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
)

const (
	// freshFor is how long the witnesses' answers hold. A VM that is resumed with its memory may have that much left.
	freshFor = time.Second

	// catchUpWait is how long a question waits for a leader's entries.
	catchUpWait = 3 * time.Second
)

var errBehind = message.New("registry.behind").Wrap(registry.ErrRebuilding)

// Closed returns why this server's registry cannot be relied on, by what is known now, or nil.
func (s *Service) Closed() error {
	if err := s.Stopped(); err != nil {
		return err
	}

	s.mu.Lock()
	open := !s.askedAt.IsZero() && len(s.doubts) == 0
	s.mu.Unlock()

	if !open || s.c.Raft.Replaying() {
		return errBehind
	}
	return s.Stopped() // a doubt that was just dropped may have stopped it
}

// Ready is [Service.Closed] after the witnesses were asked, and after an attempt to catch up.
func (s *Service) Ready(ctx context.Context) error { return s.ready(ctx, freshFor) }

func (s *Service) ready(ctx context.Context, maxAge time.Duration) error {
	if err := s.refresh(ctx, maxAge); err != nil {
		return err
	}
	return s.catchUp(ctx)
}

// sinceStart is an age that any answer of this run meets.
const sinceStart time.Duration = 1<<63 - 1

// refresh asks the witnesses if their answers are older than maxAge, and returns an error if this server is stopped.
func (s *Service) refresh(ctx context.Context, maxAge time.Duration) (err error) {
	s.mu.Lock()
	at := s.askedAt
	s.mu.Unlock()

	switch {
	case s.Stopped() != nil:
	case at.IsZero():
		err = s.consult(ctx, s.allWitnesses())
	case ageOf(at) >= maxAge:
		err = s.consult(ctx, s.nearWitnesses())
	}

	if err != nil {
		return err
	}
	return s.Stopped()
}

// ageOf asks both clocks, since either may stand still while a VM is suspended.
func ageOf(at time.Time) time.Duration { return max(time.Since(at), time.Since(at.Round(0)).Abs()) }

// catchUp tries to open the gate by a linearizable read. What this server has signed and does not know even then is proof.
func (s *Service) catchUp(ctx context.Context) error {
	if err := s.Closed(); !errors.Is(err, errBehind) {
		return err
	}

	ctx, cancel := context.WithTimeout(ctx, catchUpWait)
	defer cancel()
	doubts := s.openDoubts() // the read says nothing about later ones
	caughtUp := s.c.Ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE) == nil

	s.judge(doubts, caughtUp)
	if caughtUp {
		s.c.Raft.NoteCaughtUp()
	}
	return s.Closed()
}

// AwaitOpen returns when a job may run, or ctx has ended.
func (s *Service) AwaitOpen(ctx context.Context) {
	for ctx.Err() == nil {
		s.mu.Lock()
		changed, hasAsked := s.changed, !s.askedAt.IsZero()
		s.mu.Unlock()

		if hasAsked { // after a resume every job is due at once, and must not overtake the witnesses
			_ = s.refresh(ctx, pausedAfter) // Closed says the same
		}
		if s.Closed() == nil {
			return
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

func (s *Service) wakeWaiters() {
	if s.Closed() != nil {
		return
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	close(s.changed)
	s.changed = make(chan struct{})
}

// MayCall refuses a call that needs a registry which can be relied on.
func (s *Service) MayCall(ctx context.Context, method string) error {
	isUnit := rpc.CallerOf(ctx).Subject.Has(identity.Registrant) // only the registry knows its credential
	whileBehind := declaration.Has(method, nodepb.MethodRule_WHILE_BEHIND) || declaration.Has(method, nodepb.MethodRule_RESTRICTS)

	switch {
	case !isUnit && IsAlwaysOpen(method):
		return nil
	case !isUnit && whileBehind:
		return s.refresh(ctx, freshFor)
	case showsNoRecord(method):
		return s.Ready(ctx)
	}
	return s.MayShow(ctx)
}

// IsAlwaysOpen reports whether even a stopped server answers a method: those between nodes, signing in and shutting out, and what its
// administrators may read. Their roles are shown no record.
func IsAlwaysOpen(method string) bool {
	right := access.Of(method)
	if right.Open() || slices.Equal(right.Roles, []identity.Role{identity.Centre}) {
		return true
	}
	return declaration.Has(method, nodepb.MethodRule_AFTER_ROLLBACK) || access.Reads(method) && access.Allowed(method, administrators())
}

func administrators() []identity.Role {
	return []identity.Role{identity.Operator, identity.Security, identity.Auditor}
}

// MayPropose refuses a leader's proposals while the gate is closed. Callers retry, since another centre may lead soon.
func (s *Service) MayPropose(ctx context.Context) error {
	if err := s.ready(ctx, sinceStart); err != nil {
		return fmt.Errorf("%w: %v", rpc.ErrNoLeader, err)
	}
	return nil
}

// MayCertify comes before each checkpoint. Beside other voters, their cosignatures do what the witnesses' answers do here.
func (s *Service) MayCertify(ctx context.Context) error {
	if s.c.Raft.IsOnlyVoter() {
		return s.ready(ctx, 0)
	}
	return s.ready(ctx, sinceStart)
}

// MayAnnounce keeps a stopped server from drawing the others to its address. One that is only behind needs them to catch up.
func (s *Service) MayAnnounce(ctx context.Context) error { return s.refresh(ctx, sinceStart) }

// MayReplicate comes before a Raft connection is used. A member without a vote cannot outvote a leader, so it is heard first.
func (s *Service) MayReplicate(ctx context.Context, serverID string) error {
	servers, err := s.c.Raft.Servers()
	if err != nil || !slices.Contains(servers, consensus.Server{ID: serverID}) {
		return err
	}
	if err := s.refresh(ctx, sinceStart); err != nil {
		return err
	}

	if conn, err := s.c.Peers.Conn(serverID); err == nil {
		skipBackoff(conn) // the member has just answered
	}
	if err := s.ask(ctx, serverID, grpc.WaitForReady(true)); err != nil {
		return err
	}
	return s.catchUp(ctx)
}
