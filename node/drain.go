package node

import (
	"context"
	"errors"
	"fmt"

	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// Drain has this centre take nothing new on, and says what still depends on its node. Asked again it says how far that is.
func (s networkService) Drain(ctx context.Context, req *nodepb.DrainRequest) (*nodepb.DrainReply, error) {
	n := s.n
	if err := call.RequireOwnCentre(ctx, n.cfg.Centre); err != nil {
		return nil, err
	}
	if req.GetCode() != n.cfg.Centre {
		return nil, fmt.Errorf("this is the node of centre %s; that of %.12q is drained by its own operator: %w", n.cfg.Centre, req.GetCode(), rpc.ErrElsewhere)
	}
	code, serial, err := registry.ParseServerID(n.serverID)
	if err != nil {
		return nil, err
	}
	_, err = n.ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_DrainMember{DrainMember: &registrypb.DrainMember{
		Code: code, Serial: serial, Ended: req.GetUndo(),
	}}})
	if err != nil {
		return nil, err
	}
	m, err := n.ledger.State().MemberByServerID(n.serverID)
	if err != nil || m.GetDrainingSinceMillis() == 0 {
		return &nodepb.DrainReply{}, err
	}
	reply := &nodepb.DrainReply{SinceMillis: m.GetDrainingSinceMillis()}
	if reply.Waits, err = n.dependents(ctx, m); err != nil {
		return nil, err
	}
	if n.services.Cluster.CAHolder() == n.serverID {
		reply.Notes = append(reply.Notes, "the network's CA is here: while the node is off nobody is invited, promoted or removed")
	}
	return reply, nil
}

// dependents says what would be missing if this node were switched off now.
func (n *Node) dependents(ctx context.Context, m *registrypb.Member) ([]string, error) {
	var waits []string
	if count := n.services.Pipeline.Waiting(); count > 0 {
		waits = append(waits, fmt.Sprintf("%d submissions are received and not registered: see `dengbei submission list`", count))
	}
	if n.raft.Leader() == n.serverID {
		waits = append(waits, "it leads the network: another voter takes over as soon as one is healthy")
	}
	if m.GetVoter() {
		if err := n.services.Cluster.VotersHold(ctx, m); errors.Is(err, rpc.ErrState) || errors.Is(err, rpc.ErrNoLeader) {
			waits = append(waits, err.Error())
		} else if err != nil {
			return nil, err
		}
	}
	copies, err := n.ledger.State().CopiesAt(m)
	if err != nil {
		return nil, err
	}
	for _, c := range copies {
		if c.Elsewhere == 0 {
			waits = append(waits, fmt.Sprintf("no other centre is known to have all of repository %s: wait for a copy, or propose an agreement", c.Repository))
		}
	}
	return waits, nil
}
