// Package witnessing decides whether this server's registry can be relied on. It asks the other members for proof that the server was put
// back, copied or replaced, and keeps such proof for them. docs/design/one-history.md has the reasons.
package witnessing

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"dengbei/node/config"
	"dengbei/node/consensus"
	"dengbei/node/identity"
	"dengbei/node/internal/host/incident"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/network/checkpoint"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/internal/network/upgrade"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/rpc"
	"dengbei/registry/registrypb"
)

// Config is what a [Service] works with.
type Config struct {
	Node      config.Config
	Log       *slog.Logger
	Incidents *incident.Reporter
	ServerID  string
	Origin    string // of the network's log
	Keys      *keyring.Keys
	CA        *cluster.LocalCA
	Trust     *identity.Trust
	Members   *cluster.Membership
	Peers     *rpc.Peers
	Raft      *consensus.Raft
	Ledger    *ledger.Ledger
	Outbox    *ledger.Outbox
	Cosigner  *checkpoint.Cosigner
	Cluster   *cluster.Service
	Upgrade   *upgrade.Service

	// Commitment returns the notice of the unfinished recovery to which this centre has committed, or nil.
	Commitment func() *registrypb.LossNotice

	// CheckAuditHead restricts the node if its replica shows a rollback. It is called before the gate opens.
	CheckAuditHead func()

	// Diverged reports whether a majority of the voters contradicts the replica.
	Diverged func() bool
}

// Service is this server as a witness, and before its witnesses. It is safe for concurrent use.
type Service struct {
	c       Config
	kept    *store
	process uint64 // see [nodepb.Heartbeat]

	running context.Context // bounds the questions that outlast their callers
	end     context.CancelFunc
	asking  sync.WaitGroup

	stopped atomic.Pointer[error]
	putBack atomic.Pointer[PutBack]
	judging sync.Mutex // held while doubts are judged, and the verdict is written
	storing sync.Mutex // held while the open question is written

	lastRound  time.Time     // of the job alone
	watching   watchedFor    // likewise
	watchEnded atomic.Bool   // since the job has last looked
	offered    atomic.Uint64 // the applied index at that round
	signedMore atomic.Bool   // since then, with replaced keys

	mu        sync.Mutex // guards the rest, held for an instant
	witnesses map[string]*witness
	nonces    map[nonce]bool // of this server's open questions
	doubts    []doubt
	askedAt   time.Time     // when the last round began; zero until the first has ended
	changed   chan struct{} // closed and replaced when the gate may have opened
	callWait  time.Duration // zero without a peer port
	expected  expectation

	thisRun      run
	aloneAfter   time.Duration
	confirmation confirmation
	lastContact  contact
}

// Open reads what this server keeps, and stops it if an earlier run has found proof. Close the service after use.
func Open(c Config) (*Service, error) {
	kept, err := openStore(c.Node, c.Incidents)
	if err != nil {
		return nil, err
	}

	s := &Service{c: c, kept: kept, process: rand.Uint64(), witnesses: map[string]*witness{}, nonces: map[nonce]bool{}, changed: make(chan struct{})}
	s.lastContact = kept.of(c.ServerID).Contact
	if err := s.resumeStop(); err != nil {
		return nil, err
	}

	s.running, s.end = context.WithCancel(context.Background())
	s.expectCall() // which is over at once
	return s, nil
}

// Close ends the open questions.
func (s *Service) Close() error {
	s.part()

	s.mu.Lock()
	s.end()
	s.mu.Unlock()

	s.asking.Wait()
	s.noteOrderlyStop()
	return nil
}

// Job keeps this server in touch with its witnesses, and opens the gate.
func (s *Service) Job() job.Job {
	return job.Job{
		Name: "witnessing", Every: time.Second, Restless: true, Failure: job.Log(slog.LevelDebug, "the witnesses are asked again"), Run: s.run,
	}
}

// IsSuperseded reports whether this server has stopped because it is a copy, or was declared lost.
func (s *Service) IsSuperseded() bool { return s.Stopped() != nil && s.PutBack() == nil }

func (s *Service) run(ctx context.Context) (next time.Duration, err error) {
	if s.IsSuperseded() {
		return 0, nil // no member has anything more to tell
	}

	s.watchConnections()
	if s.isRoundDue() {
		s.beatIfDue()
		err = s.runRound(ctx)
	}
	s.storeQuestion()
	err = errors.Join(err, s.endOnlyHere())

	if s.catchUp(ctx) != nil && s.Stopped() == nil {
		next = 200 * time.Millisecond
	}

	s.wakeWaiters()
	return next, err
}

// isRoundDue spaces the rounds by the size of the network, so that a member gets about one question a second.
func (s *Service) isRoundDue() bool {
	switch paused := time.Since(s.lastRound); {
	case paused >= time.Minute:
		return true
	case paused < time.Duration(len(s.c.Members.Active()))*time.Second:
		return false
	}
	return s.Busy() || !s.c.Cluster.HasQuorum() || len(s.Complaints()) > 0 || s.Unconfirmed() || s.hasOnlyHere()
}

// Busy reports whether the witnesses have yet to be offered this server's position.
func (s *Service) Busy() bool {
	return s.Stopped() == nil && (s.signedMore.Load() || s.offered.Load() != s.c.Ledger.State().Applied())
}

func (s *Service) runRound(ctx context.Context) error {
	s.lastRound = time.Now()
	s.signedMore.Store(false)
	defer s.offered.Store(s.c.Ledger.State().Applied())

	if err := s.consult(ctx, s.allWitnesses()); err != nil {
		return err
	}
	if s.PutBack() != nil {
		return s.completePutBack(ctx)
	}

	s.ShareRestrictions(ctx)
	if s.Closed() != nil {
		return nil // a new position could replace the proof
	}

	if err := s.leavePositions(ctx); err != nil {
		return err
	}
	return s.collectNotices(ctx)
}
