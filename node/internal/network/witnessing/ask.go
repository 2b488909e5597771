package witnessing

import (
	"context"
	"errors"
	"net"
	"slices"
	"time"

	"google.golang.org/grpc"

	"dengbei/node/identity"
	"dengbei/node/internal/trust/vouch"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
)

const (
	// answerWait is how long a round waits for a witness, and askTimeout how long the question stays open.
	answerWait = 3 * time.Second
	askTimeout = 10 * time.Second
)

// witness is what this server knows of a member that it asks.
type witness struct {
	asking    chan struct{} // closed when the open question ends; nil if there is none
	slow      bool          // no round waits for it until it has answered in time
	exchanges bool          // its last answer was to an exchange
	keeps     kept          // the positions that it has shown
	complaint error         // what it says against this server without proof

	heardAt  time.Time // when it last showed a heartbeat of the run that is kept
	hasAsked bool      // it has shown a heartbeat that this server does not know

	contradicts  bool     // it refuses this server as its leader
	restrictions []string // the names of those that it keeps for this centre

	watched *grpc.ClientConn // the connection whose return is awaited
}

// note calls f on a witness, under the lock.
func (s *Service) note(id string, f func(*witness)) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.witnesses[id] == nil {
		s.witnesses[id] = &witness{}
	}
	f(s.witnesses[id])
}

func (s *Service) memberIDs() (all, voters []string) {
	for _, m := range s.c.Members.Active() {
		all = append(all, registry.MemberID(m))
		if m.GetVoter() {
			voters = append(voters, registry.MemberID(m))
		}
	}
	return all, voters
}

// nearWitnesses are the other voters and the holders of this server's audit log: a few, however large the network is.
func (s *Service) nearWitnesses() []string {
	all, voters := s.memberIDs()
	near := slices.Concat(voters, vouch.Holders(s.c.ServerID, all))
	return slices.DeleteFunc(all, func(id string) bool { return id == s.c.ServerID || !slices.Contains(near, id) })
}

// allWitnesses includes this server's own ID, for whoever answers at its registered address.
func (s *Service) allWitnesses() []string {
	if all, voters := s.memberIDs(); slices.Contains(voters, s.c.ServerID) || !s.c.Cluster.HasQuorum() {
		return all
	}

	ids := slices.Concat(s.nearWitnesses(), s.ownersOfRestrictions(), []string{s.c.ServerID})
	slices.Sort(ids)
	return slices.Compact(ids)
}

// consult asks witnesses, all at once, and waits for those that usually answer. It fails only if ctx ends.
func (s *Service) consult(ctx context.Context, ids []string) error {
	began, called := time.Now(), s.callOrTimeout()
	awaited := map[string]chan struct{}{}
	for _, id := range ids {
		s.note(id, func(w *witness) {
			s.beginAsking(id, w)
			if !w.slow && w.asking != nil {
				awaited[id] = w.asking
			}
		})
	}

	wait, cancel := context.WithTimeout(s.running, answerWait)
	defer cancel()
	for id, done := range awaited {
		select {
		case <-done:
		case <-wait.Done():
			s.note(id, func(w *witness) { w.slow = w.slow || w.asking == done })
		case <-ctx.Done():
			return ctx.Err()
		}
	}

	select {
	case <-called:
	case <-ctx.Done():
		return ctx.Err()
	}

	s.judge(s.openDoubts(), s.isOwnMajority())

	s.mu.Lock()
	s.askedAt = began
	s.mu.Unlock()

	s.wakeWaiters()
	return nil
}

// isOwnMajority reports whether this server has nobody to catch up with. A founder that gets its log from another leader passes through
// the time when it was the only voter.
func (s *Service) isOwnMajority() bool {
	if !s.c.Raft.IsOnlyVoter() || s.c.Raft.Replaying() {
		return false
	}
	leader := s.c.Raft.Leader()
	return leader == "" || leader == s.c.ServerID
}

// beginAsking opens a question, unless one is open. s.mu is held.
func (s *Service) beginAsking(id string, w *witness) {
	if w.asking != nil || s.running.Err() != nil {
		return
	}

	w.asking = make(chan struct{})
	s.asking.Go(func() {
		began := time.Now()
		s.askOnce(id)

		s.note(id, func(w *witness) {
			close(w.asking)
			w.asking, w.slow = nil, time.Since(began) >= answerWait
		})
	})
}

func (s *Service) askOnce(id string) {
	ctx, cancel := context.WithTimeout(s.running, askTimeout)
	defer cancel()

	if err := s.ask(ctx, id); err != nil { // silence has alarms of its own
		s.c.Log.Debug("a witness gives no answer", "centre", id, "err", err)
	} else if id != s.c.ServerID {
		s.noteContact()
	}
}

// ask takes in what a member has about this server. After an error, no entries should go to that member.
func (s *Service) ask(ctx context.Context, id string, options ...grpc.CallOption) error {
	if id == s.c.ServerID {
		return s.lookForDuplicate(ctx)
	}

	evidence, err := s.exchange(ctx, id, options...)
	s.c.Upgrade.Note(id, evidence, err)
	s.note(id, func(w *witness) { w.exchanges = err == nil })
	exchanged, denied := err == nil, errors.Is(err, rpc.ErrDenied)

	// A new connection without a credential gets through where the old connection is dead, or the credential was replaced.
	if err != nil {
		err = s.withoutCredential(id, func(c *rpc.Client) (err error) {
			evidence, err = c.Witnessing.Evidence(ctx, &nodepb.ServerEvidenceRequest{ServerId: s.c.ServerID})
			return err
		})
	}

	s.heed(id, evidence)
	if exchanged { // an answer without a credential lacks the restrictions
		s.noteAnswer(id, evidence)
	}

	switch {
	case denied:
		s.complain(id, message.New("witness.refuses", "centre", id))
	case evidence.GetRefusedAsLeader():
		s.complain(id, message.New("witness.contradicts", "centre", id))
	case err == nil:
		s.complain(id, nil)
	}
	return err
}

func (s *Service) exchange(ctx context.Context, id string, options ...grpc.CallOption) (*nodepb.ServerEvidence, error) {
	client, err := s.client(id)
	if err != nil {
		return nil, err
	}
	theirs, err := s.evidenceAbout(id)
	if err != nil {
		return nil, err
	}

	n, done := s.drawNonce()
	defer done()
	reply, err := client.Exchange(ctx, &nodepb.ExchangeEvidenceRequest{Evidence: theirs, Nonce: n[:], Restrictions: s.restrictionsOf(id)}, options...)
	if err != nil {
		return nil, err
	}

	s.heedDuplicate(n, reply.GetDuplicate())
	s.noteStop(id, reply.GetEvidence())
	s.takeBack(id, reply.GetRestrictions())
	return reply.GetEvidence(), nil
}

func (s *Service) client(id string) (nodepb.WitnessingClient, error) {
	conn, err := s.c.Peers.Conn(id)
	return nodepb.NewWitnessingClient(conn), err
}

// withoutCredential accepts any centre in a member's place, since what it says counts only with proof.
func (s *Service) withoutCredential(id string, f func(*rpc.Client) error) error {
	return s.callOver(func(ctx context.Context) (net.Conn, error) { return s.c.Peers.Open(ctx, id) }, f)
}

func (s *Service) callAddress(address string, f func(*rpc.Client) error) error {
	dialer := &identity.Dialer{Proxy: s.c.Node.ProxyURL()}
	return s.callOver(func(ctx context.Context) (net.Conn, error) { return dialer.DialContext(ctx, address) }, f)
}

func (s *Service) callOver(open func(context.Context) (net.Conn, error), f func(*rpc.Client) error) error {
	client, err := rpc.DialOver(open, identity.ClientTLS(nil, s.c.Trust, identity.ExpectCentre, identity.ProtoGRPC))
	if err != nil {
		return err
	}
	defer client.Close()

	return f(client)
}
