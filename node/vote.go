package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"dengbei/node/alarm"
	"dengbei/node/identity"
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

// followVote gets this node the credential and the log's key that go with its vote, and another credential when it has lost it.
func (n *Node) followVote(ctx context.Context) {
	for ctx.Err() == nil {
		wait := n.ledger.state().Changed()
		pause := time.Second // the state changes with every registration
		if err := n.adoptVote(ctx); err != nil && ctx.Err() == nil && !errors.Is(err, registry.ErrClosed) {
			n.log.Warn("this node's credential does not follow its vote yet", "err", err)
			pause = 5 * time.Second
		} else {
			select {
			case <-ctx.Done():
			case <-wait:
			}
		}
		sleep(ctx, pause)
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

// reportLevel tells the network how new this node's build is, if it does not know.
func (n *Node) reportLevel(ctx context.Context) {
	const slowest = time.Minute
	for delay := 200 * time.Millisecond; ctx.Err() == nil; delay = min(2*delay, slowest) {
		err := n.tellLevel(ctx)
		if errors.Is(err, registry.ErrLevel) {
			n.halt(alarm.Build, "this node's build is too old for the network", err)
		}
		if err == nil || errors.Is(err, registry.ErrLevel) {
			return
		}
		sleep(ctx, delay)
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
