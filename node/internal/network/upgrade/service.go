package upgrade

import (
	"context"
	"log/slog"
	"sync"
	"time"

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
	Log      *slog.Logger
	ServerID string
	Answers  *Answers
	Members  *cluster.Membership
	Mux      *identity.Mux // nil for a node without ports
	Peers    *rpc.Peers
	Ledger   *ledger.Ledger
}

// Service keeps the [Answers] up to date. It is safe for concurrent use.
type Service struct{ c Config }

// New returns the service. Nothing runs before its jobs are started.
func New(c Config) *Service { return &Service{c: c} }

// Jobs returns the jobs that ask the refused members again, and raise the log.
func (s *Service) Jobs() []job.Job {
	return []job.Job{{
		Name: "member-programs", Every: 2 * time.Second, When: func() bool { return len(s.refused()) > 0 }, Run: job.Plain(s.askRefused),
	}, {
		Name: "raise-level", Every: time.Second, When: s.c.Ledger.MustRaise, Retry: job.Backoff{First: time.Second, Max: 5 * time.Second},
		Failure: job.Log(slog.LevelDebug, "the level of the log is not raised yet"), Run: job.Plain(s.c.Ledger.Raise),
	}}
}

// refused returns the server IDs of the other members that get no Raft connection.
func (s *Service) refused() (ids []string) {
	for _, m := range s.c.Members.Active() {
		if id := registry.MemberID(m); id != s.c.ServerID && s.c.Answers.MayConnect(m) != nil {
			ids = append(ids, id)
		}
	}
	return ids
}

func (s *Service) askRefused(ctx context.Context) error {
	var asking sync.WaitGroup
	for _, id := range s.refused() {
		asking.Go(func() {
			evidence, err := ask(ctx, s.c.Peers, id)
			s.Note(id, evidence, err)
		})
	}

	asking.Wait()
	return nil
}

// Note takes in how a member has answered a request for evidence. Witnessing asks whenever a member returns, and so also finds one
// whose program a snapshot has put back.
func (s *Service) Note(serverID string, e *nodepb.ServerEvidence, err error) {
	tooOld, known := judge(e, err)
	if !known {
		return
	}
	if changed := s.c.Answers.note(serverID, tooOld); !changed || !tooOld {
		return
	}

	s.c.Log.Warn("a member's program is too old, and is refused", "centre", serverID)
	if s.c.Mux != nil {
		s.c.Mux.CloseProto(identity.ProtoRaft, func(other identity.Subject) bool { return other.ServerID() == serverID })
	}
}

// Alarms names each member that has answered with a program that is too old.
func (s *Service) Alarms() (all []error) {
	for _, m := range s.c.Members.Active() {
		if tooOld, _ := s.c.Answers.of(registry.MemberID(m)); tooOld {
			all = append(all, tooOldMessage(registry.MemberID(m)))
		}
	}
	return all
}
