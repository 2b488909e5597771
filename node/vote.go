package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"dengbei/node/alarm"
	"dengbei/node/identity"
	"dengbei/node/internal/job"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// canVote reports whether this node has what a voter needs: a credential that opens Raft, and the key of the log to lead with.
func (n *Node) canVote() bool {
	network, err := n.ledger.state().Network()
	if err == nil {
		_, err = n.logKey(network.GetLogVkey())
	}
	return err == nil && n.cred.Load().Subject.Has(identity.Voter)
}

// voteJob gets this node the credential and the log's key that go with its vote, and another credential when it has lost it.
func (n *Node) voteJob() job.Job {
	return job.Job{
		Name: "vote", Changed: n.ledger.Changed, Settle: time.Second, // the state changes with every registration
		Retry: job.Backoff{First: 5 * time.Second}, Failure: job.Warn("this node's credential does not follow its vote yet"), Run: job.Plain(n.adoptVote),
	}
}

func (n *Node) adoptVote(ctx context.Context) error {
	m, err := n.ledger.state().MemberByServerID(n.serverID)
	if errors.Is(err, registry.ErrNotFound) || err == nil && !registry.Active(m) {
		return nil
	}
	if err != nil {
		return err
	}
	own := n.cred.Load().Subject
	if own.Has(identity.Voter) == m.GetVoter() && own.Mandate == uint64(len(m.GetVoteChangedAtMillis())) {
		return nil
	}
	// The key first: the credential says that both are here.
	if m.GetVoter() {
		key, err := n.keys.Unseal(m.GetSealedLogKey())
		if err != nil {
			return fmt.Errorf("log key: %w", err)
		}
		if err := n.keys.StoreLogKeys(string(key)); err != nil {
			return err
		}
	}
	if err := n.renewOwn(ctx); err != nil {
		return err
	}
	if n.cred.Load().Subject.Mandate != uint64(len(m.GetVoteChangedAtMillis())) {
		return fmt.Errorf("%s has not heard of the change yet: %w", n.caHolder(), rpc.ErrState)
	}
	return nil
}

// levelJob tells the network how new this node's build is, if it does not know.
func (n *Node) levelJob() job.Job {
	return job.Job{
		Name: "report-level", Once: true, Retry: job.Backoff{First: 200 * time.Millisecond, Max: time.Minute},
		Failure: job.Log(slog.LevelDebug, "the level of this build is not registered yet"),
		Run: job.Plain(func(ctx context.Context) error {
			err := n.tellLevel(ctx)
			if errors.Is(err, registry.ErrLevel) {
				n.incidents.Halt(alarm.Build, "this node's build is too old for the network", err)
				return job.Final(err)
			}
			return err
		}),
	}
}

func (n *Node) tellLevel(ctx context.Context) error {
	if err := n.ledger.AwaitFounded(ctx); err != nil {
		return err
	}
	m, err := n.ledger.state().MemberByServerID(n.serverID)
	if err != nil || registry.LevelOf(m) == buildLevel(n.cfg) || !registry.Active(m) {
		return err
	}
	_, err = n.ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_ReportLevel{ReportLevel: &registrypb.ReportLevel{
		Code: m.GetCode(), Serial: m.GetSerial(), Level: buildLevel(n.cfg),
	}}})
	return err
}
