package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/host/job"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// CanVote reports whether this node has what a voter needs: a credential that opens Raft, and the key of the log to lead with.
func (s *Service) CanVote() bool {
	network, err := s.ledger.State().Network()
	if err == nil {
		_, err = s.keys.FindLogKey(s.ledger.State(), s.serverID, network.GetLogVkey())
	}
	return err == nil && s.cred.Load().Subject.Has(identity.Voter)
}

// voteJob gets this node the credential and the log's key that go with its vote, and another credential when it has lost it.
func (s *Service) voteJob() job.Job {
	return job.Job{
		Name: "vote", Changed: s.ledger.Changed, Settle: time.Second, // the state changes with every registration
		Retry: job.Backoff{First: 5 * time.Second}, Failure: job.Warn("this node's credential does not follow its vote yet"), Run: job.Plain(s.AdoptVote),
	}
}

// AdoptVote gets the credential and the log's key that go with this centre's vote, if it lacks them.
func (s *Service) AdoptVote(ctx context.Context) error {
	m, err := s.ledger.State().MemberByServerID(s.serverID)
	if errors.Is(err, registry.ErrNotFound) || err == nil && !registry.Active(m) {
		return nil
	}
	if err != nil {
		return err
	}
	own := s.cred.Load().Subject
	if own.Has(identity.Voter) == m.GetVoter() && own.Mandate == uint64(len(m.GetVoteChangedAtMillis())) {
		return nil
	}
	// The key first: the credential says that both are here.
	if m.GetVoter() {
		key, err := s.keys.Unseal(m.GetSealedLogKey())
		if err != nil {
			return fmt.Errorf("log key: %w", err)
		}
		if err := s.keys.StoreLogKeys(string(key)); err != nil {
			return err
		}
	}
	if err := s.renewOwn(ctx); err != nil {
		return err
	}
	if s.cred.Load().Subject.Mandate != uint64(len(m.GetVoteChangedAtMillis())) {
		return fmt.Errorf("%s has not heard of the change yet: %w", s.CAHolder(), rpc.ErrState)
	}
	return nil
}

// levelJob tells the network how new this node's build is, if it does not know.
func (s *Service) levelJob() job.Job {
	return job.Job{
		Name: "report-level", Once: true, Retry: job.Backoff{First: 200 * time.Millisecond, Max: time.Minute},
		Failure: job.Log(slog.LevelDebug, "the level of this build is not registered yet"),
		Run: job.Plain(func(ctx context.Context) error {
			err := s.TellLevel(ctx)
			if errors.Is(err, registry.ErrLevel) {
				s.incidents.Halt(alarm.Build, message.New("node.build_too_old"), err)
				return job.Final(err)
			}
			return err
		}),
	}
}

// TellLevel registers the level of this build, unless the registry has it.
func (s *Service) TellLevel(ctx context.Context) error {
	if err := s.ledger.AwaitFounded(ctx); err != nil {
		return err
	}
	m, err := s.ledger.State().MemberByServerID(s.serverID)
	if err != nil || registry.LevelOf(m) == BuildLevel(s.cfg) || !registry.Active(m) {
		return err
	}
	_, err = s.ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_ReportLevel{ReportLevel: &registrypb.ReportLevel{
		Code: m.GetCode(), Serial: m.GetSerial(), Level: BuildLevel(s.cfg),
	}}})
	return err
}
