package replacement

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"dengbei/node/config"
	"dengbei/node/consensus"
	"dengbei/node/identity"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
)

// Config is what a [Service] works with.
type Config struct {
	Node       config.Config
	ServerID   string
	Store      *Store
	CA         *cluster.LocalCA
	Credential *identity.Current
	Mux        *identity.Mux
	Peers      *rpc.Peers
	Raft       *consensus.Raft
	Ledger     *ledger.Ledger
	Cluster    *cluster.Service

	Diverged func() bool // the voters have contradicted this replica
	Restart  func()
}

// Service is a surviving centre's part in a recovery. It is safe for concurrent use.
type Service struct {
	c Config

	working sync.Mutex             // held while the declaration is changed or carried out
	failure atomic.Pointer[string] // of the job's last attempt
}

// New returns the service. Nothing runs before its job is started.
func New(c Config) *Service { return &Service{c: c} }

// Job takes the steps that a declaration leaves to this centre, and forgets a recovery that is complete.
func (s *Service) Job() job.Job {
	return job.Job{
		Name: "replacement", Every: time.Second, When: func() bool { return s.c.Store.current() != stored{} },
		Retry: job.Backoff{First: time.Second, Max: 15 * time.Second}, Failure: job.Warn("the recovery of a lost centre waits"),
		Run: job.Plain(func(ctx context.Context) error {
			if err := s.advance(ctx); err != nil {
				s.failure.Store(new(strings.ToValidUTF8(err.Error(), "?")))
				return err
			}
			s.failure.Store(nil)
			return nil
		}),
	}
}

// stepTimeout keeps a step that waits for a quorum from holding up the next declaration.
const stepTimeout = 3 * time.Minute

func (s *Service) advance(ctx context.Context) error {
	s.working.Lock()
	defer s.working.Unlock()
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()

	err := s.c.Store.change(func(x *stored) error {
		if !s.c.Store.isOpen(x.Commitment) {
			x.Commitment = nil
		}
		return nil
	})
	if err != nil {
		return err
	}

	switch d := s.c.Store.current().Declaration; {
	case d == nil, d.Pending != nil:
		return nil
	case d.hasEnded(), s.isReplaced(ctx, d):
		return s.c.Store.declare(nil)
	case d.Way == WayContinue && !d.Continued:
		return s.continueHere(ctx, *d)
	case !s.isReady(d):
		return s.invite(ctx, d)
	}
	return nil
}

// isReplaced reports whether the new machine runs. Until then it may need its code again, after a crash.
func (s *Service) isReplaced(ctx context.Context, d *declaration) bool {
	m, err := s.c.Ledger.State().Member(d.Code)
	id := registry.MemberID(m)
	return err == nil && !slices.Contains(d.Lost, id) && s.positions(ctx, []string{id})[id].Err == nil
}

// isReady reports whether the new machine can use the code.
func (s *Service) isReady(d *declaration) bool {
	if d.Way.needsCAShares() {
		return true
	}
	token, err := identity.ParseToken(d.Token)
	if err != nil {
		return false
	}

	hash := token.SecretHash()
	_, err = s.c.Ledger.State().Invitation(hash[:])
	return err == nil
}

func (s *Service) invite(ctx context.Context, d *declaration) error {
	token, err := identity.ParseToken(d.Token)
	if err != nil {
		return err
	}
	if err := s.c.Ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil || s.isReady(d) {
		return err
	}

	// Only the server that the officers have named is revoked, never one that was enrolled since.
	active, err := s.c.Ledger.State().Member(d.Code)
	replace := err == nil && slices.Contains(d.Lost, registry.MemberID(active))

	req := &nodepb.InviteRequest{Code: d.Code, Voter: d.Voter, Replace: replace, ValidSeconds: int64(time.Until(d.Expires).Seconds())}
	_, err = s.c.Cluster.InviteWith(ctx, req, &token)
	return err
}

// positions asks centres how far they are. This one may be among them.
func (s *Service) positions(ctx context.Context, ids []string) map[string]cluster.Position {
	all := cluster.PositionsOf(ctx, s.c.Peers, without(ids, []string{s.c.ServerID}))
	if slices.Contains(ids, s.c.ServerID) {
		own, err := s.ownPosition(ctx)
		all[s.c.ServerID] = cluster.Position{PositionReply: own, Err: err}
	}
	return all
}

func (s *Service) ownPosition(ctx context.Context) (*nodepb.PositionReply, error) {
	return cluster.PeeringServer{Service: s.c.Cluster}.Position(ctx, &nodepb.PositionRequest{})
}

// checkSilent refuses if one of the servers answers.
func (s *Service) checkSilent(ctx context.Context, lost []string) error {
	if alive := s.answering(ctx, lost); len(alive) > 0 {
		return errAnswers(codeOf(alive[0]))
	}
	return ctx.Err() // a cancelled call proves no silence
}

// answering returns those of the servers that answer now.
func (s *Service) answering(ctx context.Context, ids []string) []string {
	at := s.positionsNow(ctx, ids)
	return slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return !answered(at[id].Err) })
}

// positionsNow is [Service.positions], with a new connection to each silent server. One that has failed waits before it dials again, and
// would hide a server that has just come back.
func (s *Service) positionsNow(ctx context.Context, ids []string) map[string]cluster.Position {
	all := s.positions(ctx, ids)
	silent := slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return answered(all[id].Err) })
	for _, id := range silent {
		s.c.Peers.Forget(id)
	}

	maps.Copy(all, s.positions(ctx, silent))
	return all
}

// survivors returns the server IDs of the active members that are not lost, in order.
func (s *Service) survivors(lost []string) ([]string, error) {
	members, err := s.c.Ledger.State().Members()
	return slices.Sorted(slices.Values(without(serverIDs(members), lost))), err
}

// voters returns those of Raft's configuration at the end of this centre's log.
func (s *Service) voters() ([]string, error) {
	servers, err := s.c.Raft.Servers()
	voters, _ := byVote(servers)
	return voters, err
}
