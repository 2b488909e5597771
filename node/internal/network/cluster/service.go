// Package cluster keeps the network's membership: founding and enrolment, votes, the CA, and the renewal and rotation of keys. It makes
// Raft's configuration follow the registry, and keeps a node with a wrong clock from proposing.
package cluster

import (
	"log/slog"
	"sync"
	"sync/atomic"

	"dengbei/node/config"
	"dengbei/node/consensus"
	"dengbei/node/identity"
	"dengbei/node/internal/host/incident"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/network/checkpoint"
	"dengbei/node/internal/network/gossip"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
	"dengbei/node/rpc"
)

// Config is what a [Service] works with.
type Config struct {
	Node       config.Config
	Log        *slog.Logger
	Incidents  *incident.Reporter
	ServerID   string             // of this enrolment of the centre
	Network    *nodepb.EnrolReply // as enrolment left it
	Keys       *keyring.Keys
	CA         *LocalCA
	Credential *identity.Current
	Trust      *identity.Trust
	Accounts   *account.Store
	Members    *Membership
	Mux        *identity.Mux
	Peers      *rpc.Peers
	Gossip     *gossip.Gossip
	Raft       *consensus.Raft
	Ledger     *ledger.Ledger
	Cosigner   *checkpoint.Cosigner

	LastUse func(old *keyring.SigningKeys) error // is given replaced keys before they are erased

	IsDeclared func(tokenSHA256 []byte) bool // the token is the valid code of a loss that was declared here
}

// Service manages this node's part in the network. It is safe for concurrent use.
type Service struct {
	cfg       config.Config
	log       *slog.Logger
	incidents *incident.Reporter
	serverID  string
	network   *nodepb.EnrolReply
	keys      *keyring.Keys
	ca        *LocalCA
	cred      *identity.Current
	trust     *identity.Trust
	accounts  *account.Store
	members   *Membership
	mux       *identity.Mux
	peers     *rpc.Peers
	gossip    *gossip.Gossip
	raft      *consensus.Raft
	ledger    *ledger.Ledger
	cosigner  *checkpoint.Cosigner
	lastUse   func(*keyring.SigningKeys) error

	isDeclared func(tokenSHA256 []byte) bool

	clock      *clock
	dates      dates
	divergence divergence
	contacts   contacts

	orders   sync.Mutex    // held while the centre with the CA decides about a member
	rotateMu sync.Mutex    // held while this centre gets new keys
	renewing sync.Mutex    // held while this node's credential changes
	halfway  atomic.Uint64 // counts changes of it that have failed
	redrawn  atomic.Bool   // this run has replaced a next key of the log that it lacked
}

// New returns the service. Nothing runs before its jobs are started.
func New(c Config) *Service {
	s := &Service{
		cfg: c.Node, log: c.Log, incidents: c.Incidents, serverID: c.ServerID, network: c.Network, keys: c.Keys, ca: c.CA,
		cred: c.Credential, trust: c.Trust, accounts: c.Accounts, members: c.Members, mux: c.Mux, peers: c.Peers, gossip: c.Gossip,
		raft: c.Raft, ledger: c.Ledger, cosigner: c.Cosigner, lastUse: c.LastUse, isDeclared: c.IsDeclared,
	}
	s.clock = s.newClock()
	return s
}

// Jobs returns the background jobs of the service, except [Service.ConsultJob].
func (s *Service) Jobs() []job.Job {
	r := &reconciler{ledger: s.ledger, raft: s.raft, peers: s.peers, divergence: &s.divergence, log: s.log}
	return []job.Job{
		s.FoundingJob(s.raft.Bootstrap), s.TakeCAJob(), s.levelJob(),
		r.job(), s.clock.job(), s.dateJob(), s.divergenceJob(), s.revocationsJob(), s.voteJob(),
		s.keysJob(), s.credentialsJob(), s.untrustedJob(), s.gossipKeyJob(),
	}
}

// NetworkServer answers the calls of the Network service that are about members, keys and agreements.
type NetworkServer struct{ *Service }
