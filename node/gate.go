package node

import (
	"context"
	"errors"
	"strings"

	"dengbei/node/identity"
	"dengbei/node/internal/network/witnessing"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

// Raft starts before the services are built, and everything else after that. The gate is therefore set in between.

// byGate returns one of the gate's checks, for a part that is built before it.
func (n *Node) byGate(check func(*witnessing.Service, context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		if gate := n.gate.Load(); gate != nil {
			return check(gate, ctx)
		}
		return nil
	}
}

func (n *Node) ready(ctx context.Context) error { return n.byGate((*witnessing.Service).MayShow)(ctx) }

// readyForPublic also waits for the later decisions of a recovery, which may have lost a block.
func (n *Node) readyForPublic(ctx context.Context) error {
	if err := n.ready(ctx); err != nil {
		return err
	}
	return n.ledger.CheckDecisions(n.cfg.Centre)
}

// mayConnect keeps Raft from a member whose program is too old. Whether a server is a member at all is decided elsewhere.
func (n *Node) mayConnect(serverID string) error {
	if m, unknown := n.members.Member(serverID); unknown == nil {
		return n.services.Programs.MayConnect(m)
	}
	return nil
}

func (n *Node) mayCall(ctx context.Context, method string) error {
	if caller := rpc.CallerOf(ctx).Subject; caller.Has(identity.Centre) {
		n.services.Cluster.NoteCall(caller.ServerID())
	}

	// Witnessing stays open, since an upgraded member shows itself there.
	if caller := rpc.CallerOf(ctx).Subject; caller.Has(identity.Centre) && !strings.HasPrefix(method, "/"+nodepb.Witnessing_ServiceDesc.ServiceName+"/") {
		if err := n.services.Programs.MayCall(caller.ServerID()); err != nil {
			return err
		}
	}

	if gate := n.gate.Load(); gate != nil {
		return gate.MayCall(ctx, method)
	}
	return nil
}

// restrictIndirect is for a method that passes no interceptor here: one that is approved, or that an officer calls at another centre.
func (n *Node) restrictIndirect(method string, roles []identity.Role) error {
	if err := n.mayCall(context.Background(), method); err != nil { // it has timeouts of its own
		return err
	}
	return n.restrict(method, roles)
}

func (n *Node) mayPropose(ctx context.Context) error {
	if err := n.byGate((*witnessing.Service).MayPropose)(ctx); err != nil {
		return err
	}
	return n.services.Cluster.Fit(ctx)
}

func (n *Node) mayReplicate(ctx context.Context, serverID string) error {
	if gate := n.gate.Load(); gate != nil {
		return gate.MayReplicate(ctx, serverID)
	}
	return errors.New("this node is starting")
}

func (n *Node) isStopped() bool {
	gate := n.gate.Load()
	return gate != nil && gate.Stopped() != nil
}

func (n *Node) isClosed() bool {
	gate := n.gate.Load()
	return gate != nil && gate.Closed() != nil
}
