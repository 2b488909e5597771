package witnessing

import (
	"context"
	"slices"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"

	"dengbei/node/internal/host/job"
	"dengbei/node/internal/host/tick"
	"dengbei/registry"
)

// A server that was put back cannot ask a member that has joined or moved since. Such a member calls it as soon as its port is open, and a
// server that nobody answers waits for that call.

const (
	// CallWait is how long it waits: for the member's next attempt, and for a handshake over a slow line.
	CallWait    = 2 * time.Second
	redialEvery = 500 * time.Millisecond

	// calmRedialEvery is between two members without a vote while the voters run, since those call at once.
	calmRedialEvery = 15 * time.Second

	// pausedAfter is an age of the last round that only a suspended machine reaches.
	pausedAfter = 2 * time.Minute

	// AloneAfter is how long a server may run without an answer before its next start asks an officer. The centres of a network that
	// is switched off never stop in the same instant.
	AloneAfter = 2 * time.Minute
)

// expectation is one wait for a call. It is done when a member was heard, or its time is up.
type expectation struct {
	context.Context
	end   context.CancelFunc
	after time.Time // the round that came before it
}

// ExpectCalls has the first round, and the first after the machine was suspended, wait so long unless a member is heard. It is for a node
// that is about to serve its peer port. One that has never run cannot have been put back. aloneAfter is usually [AloneAfter].
func (s *Service) ExpectCalls(wait, aloneAfter time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.callWait, s.aloneAfter = wait, aloneAfter
	if s.c.Ledger.State().Applied() > 0 {
		s.expectCall()
	}
}

// expectCall is called with s.mu held.
func (s *Service) expectCall() {
	s.expected.Context, s.expected.end = context.WithTimeout(s.running, s.callWait)
	s.expected.after = s.askedAt
	s.beginRun()
	s.awaitConfirmation()
}

// noticeResume begins to wait anew if the machine was suspended since the last round. s.mu is held.
func (s *Service) noticeResume() {
	resumed := !s.askedAt.IsZero() && ageOf(s.askedAt) >= pausedAfter
	if resumed && !s.expected.after.Equal(s.askedAt) {
		s.expectCall()
	}
}

// callOrTimeout returns a channel that is closed when a round need not wait for a call any longer.
func (s *Service) callOrTimeout() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.noticeResume()
	return s.expected.Done()
}

// noteContact ends the wait. A member's evidence has been taken in before.
func (s *Service) noteContact() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.expected.end()
}

// watchedFor is the members for which the watches were begun.
type watchedFor struct {
	state  *registry.State
	roster uint64
	round  time.Time
}

// watchConnections has a voter watch its connections to all members, and any other member those to its near witnesses.
func (s *Service) watchConnections() {
	// A member's address can change without the registry, which ends its watch or comes to light with the next round.
	state := s.c.Ledger.State()
	now := watchedFor{state, state.Roster(), s.lastRound}
	if hasEnded := s.watchEnded.Swap(false); now == s.watching && !hasEnded {
		return
	}
	s.watching = now

	ids, voters := s.memberIDs()
	if !slices.Contains(voters, s.c.ServerID) {
		ids = s.nearWitnesses()
	}

	for _, id := range slices.DeleteFunc(ids, func(id string) bool { return id == s.c.ServerID }) {
		conn, err := s.c.Peers.Conn(id)
		s.note(id, func(w *witness) {
			if err == nil && w.watched != conn && s.running.Err() == nil {
				w.watched = conn
				s.asking.Go(func() { s.callOnReturn(id, conn) })
			}
		})
	}
}

// callOnReturn exchanges evidence with a member whenever a lost connection is back, until that is closed.
func (s *Service) callOnReturn(id string, conn *grpc.ClientConn) {
	defer s.watchEnded.Store(true)

	away := false
	for s.running.Err() == nil && s.Stopped() == nil && conn.GetState() != connectivity.Shutdown {
		if !away {
			conn.WaitForStateChange(s.running, connectivity.Ready)
		}

		_, _ = s.c.Peers.Conn(id) // a connection that nobody asks for is given up
		attempt, cancel := context.WithTimeout(s.running, redialEvery)
		if away = !reconnect(attempt, conn); !away {
			s.askOnce(id)
		}
		<-attempt.Done()
		cancel()

		if away {
			s.leaveCallToVoters(id)
		}
	}
}

// leaveCallToVoters puts the next attempt off while neither member votes and the registry has a quorum.
func (s *Service) leaveCallToVoters(id string) {
	for range calmRedialEvery / time.Second {
		own, _ := s.c.Members.Member(s.c.ServerID)
		other, _ := s.c.Members.Member(id)
		if own.GetVoter() || other.GetVoter() || !s.c.Cluster.HasQuorum() || s.running.Err() != nil {
			return
		}
		job.Sleep(s.running, tick.Align(time.Second))
	}
}

// skipBackoff has a failed connection dial at once. gRPC's reset reads a map without its lock, which can crash the process while a
// new connection fills that map. A failed one has filled it, and no other waits to dial.
func skipBackoff(conn *grpc.ClientConn) {
	if conn.GetState() == connectivity.TransientFailure {
		conn.ResetConnectBackoff()
	}
}

// reconnect dials at once, and reports whether the connection is up before ctx ends.
func reconnect(ctx context.Context, conn *grpc.ClientConn) bool {
	conn.Connect()
	skipBackoff(conn)

	for state := conn.GetState(); state != connectivity.Ready; state = conn.GetState() {
		if !conn.WaitForStateChange(ctx, state) {
			return false
		}
	}
	return true
}
