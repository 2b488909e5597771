// Package reach follows centres to new addresses, and tests who reaches whom. docs/operations/addresses.md describes both.
package reach

import (
	"context"
	"crypto/rand"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"dengbei/node/config"
	"dengbei/node/consensus"
	"dengbei/node/durable"
	"dengbei/node/identity"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/network/gossip"
	"dengbei/node/internal/network/relay"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// Members knows the members and the peer addresses in use.
type Members interface {
	Active() []*registrypb.Member
	Member(serverID string) (*registrypb.Member, error)
	Resolve(serverID string) (string, error)
	UseAddress(m *registrypb.Member, address string)
}

// Config is what a [Service] works with.
type Config struct {
	Node           config.Config
	Log            *slog.Logger
	ServerID       string
	Keys           *keyring.Keys
	Credential     *identity.Current
	Trust          *identity.Trust
	Members        Members
	Dialer         *relay.Dialer
	Tunnels        *relay.Tunnels // needed by the jobs
	Peers          *rpc.Peers
	Gossip         *gossip.Gossip
	Raft           *consensus.Raft
	Ledger         *ledger.Ledger
	HasQuorum      func() bool
	IsRecoveryCode func(tokenSHA256 []byte) bool // of a loss that was declared here; may be nil

	InvitationEnded func(*registrypb.Invitation) bool
	MayAnnounce     func(context.Context) error // this server's address; needed by the jobs
	IsSuperseded    func() bool                 // another server has this one's place; likewise
	Audit           func(logbook.Entry) error
}

// Service keeps this node in touch with the others. It is safe for concurrent use.
type Service struct {
	c        Config
	instance string
	local    atomic.Pointer[[]config.PeerAddress]

	told map[string]bool // the members that have this centre's registered address from this run; of the job alone

	began       time.Time
	remindAfter time.Duration // from then, for members without a vote; of the job alone

	tested       time.Time    // when the voters last called this node back; of the job alone
	closedRounds atomic.Int32 // see noteIncoming

	mu         sync.Mutex           // guards the next two, and the file
	learned    []config.PeerAddress // where members answered last, to try after a restart
	duplicates map[string]string    // by server ID, the instance that ran beside the member

	unregistered, unreachable lasting
}

// New returns the service. Nothing runs before its jobs are started.
func New(c Config) *Service {
	s := &Service{c: c, instance: rand.Text(), began: time.Now(), told: map[string]bool{}, duplicates: map[string]string{}}
	_, _ = s.learnedFile().Load(&s.learned) // they are tested before use, and announced again
	s.SetPeerAddresses(c.Node.PeerAddresses)
	return s
}

func (s *Service) learnedFile() durable.JSONFile[[]config.PeerAddress] {
	return durable.JSONFile[[]config.PeerAddress]{Path: datadir.PeerAddresses.Path(s.c.Node)}
}

// SetPeerAddresses replaces the addresses that the operator has given.
func (s *Service) SetPeerAddresses(all []config.PeerAddress) {
	s.local.Store(&all)
	if s.c.Dialer != nil { // a centre without ports has none
		s.c.Dialer.SetPeerAddresses(all)
	}
}

// Jobs returns the background jobs of the service. They send almost nothing while all is well.
func (s *Service) Jobs() []job.Job {
	every := 15 * time.Second
	if s.c.Node.Timing == "lan" {
		every = 5 * time.Second
	}
	return []job.Job{
		{Name: "addresses", Every: every / 3, Restless: true, Run: job.Plain(s.updateAddresses)},
		{Name: "reachability", Delay: every, Every: every, Restless: true, Run: job.Plain(s.watch)},
		s.tunnelsJob(),
	}
}

// Unregistered returns why this centre's address is not registered.
func (s *Service) Unregistered() []error { return s.unregistered.get() }

// Unreachable returns which running members this centre cannot connect with.
func (s *Service) Unreachable() []error { return s.unreachable.get() }

// others returns the active members but this one.
func (s *Service) others() []*registrypb.Member {
	return slices.DeleteFunc(s.c.Members.Active(), func(m *registrypb.Member) bool { return m.GetCode() == s.c.Node.Centre })
}

func (s *Service) otherVoters() []*registrypb.Member {
	return slices.DeleteFunc(s.others(), func(m *registrypb.Member) bool { return !m.GetVoter() })
}

func (s *Service) client(m *registrypb.Member) (nodepb.ReachabilityClient, error) {
	conn, err := s.c.Peers.Conn(registry.MemberID(m))
	return nodepb.NewReachabilityClient(conn), err
}

// each calls f for all at once, since each call may wait for a timeout.
func each[T, R any](all []T, f func(T) R) []R {
	results := make([]R, len(all))
	var wg sync.WaitGroup
	for i, x := range all {
		wg.Go(func() { results[i] = f(x) })
	}
	wg.Wait()
	return results
}

// lasting reports faults once several rounds in a row have had some, so that a restart raises no alarm.
type lasting struct {
	mu     sync.Mutex
	rounds int
	faults []error
}

func (l *lasting) set(faults ...error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.faults = slices.DeleteFunc(faults, func(err error) bool { return err == nil })
	if l.rounds++; len(l.faults) == 0 {
		l.rounds = 0
	}
}

func (l *lasting) get() []error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.rounds < 3 {
		return nil
	}
	return l.faults
}
