package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"dengbei/node/consensus"
	"dengbei/node/identity"
	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
)

// Condition tells the leader how this node keeps up, and whether it could vote.
func (s PeeringServer) Condition(ctx context.Context, req *nodepb.ConditionRequest) (*nodepb.ConditionReply, error) {
	if req.GetSilent() != nil && rpc.CallerOf(ctx).Subject.ServerID() == s.raft.Leader() {
		s.contacts.noteSilent(req.GetSilent().GetServerIds())
	}

	c := s.raft.Condition()
	return &nodepb.ConditionReply{
		LastContactMillis: contactMillis(c.LastContact), LastTerm: c.LastTerm, LastIndex: c.LastIndex, CanVote: s.CanVote(), Fault: string(c.Fault),
	}, nil
}

// contactMillis keeps a negative duration, which stands for never, from becoming 0.
func contactMillis(d time.Duration) int64 {
	if d < 0 {
		return -1
	}
	return d.Milliseconds()
}

// AskCondition asks another member how it is, and tells it who does not answer.
func AskCondition(ctx context.Context, peers *rpc.Peers, members *Membership, serverID string) (consensus.Condition, error) {
	client, err := peers.Peering(serverID)
	if err != nil {
		return consensus.Condition{}, err
	}

	req := &nodepb.ConditionRequest{}
	if running := members.raft.Load(); running != nil {
		if silent, known := running.Silent(); known {
			req.Silent = &nodepb.SilentMembers{ServerIds: silent}
		}
	}

	r, err := client.Condition(ctx, req)
	return consensus.Condition{
		LastContact: time.Duration(r.GetLastContactMillis()) * time.Millisecond, LastTerm: r.GetLastTerm(), LastIndex: r.GetLastIndex(), CanVote: r.GetCanVote(),
		Fault: consensus.Fault(r.GetFault()),
	}, err
}

// healthTimeout is how long the leader has to say how the members are.
const healthTimeout = 5 * time.Second

// Health answers on the leader; other nodes pass the question on once.
func (s NetworkServer) Health(ctx context.Context, _ *nodepb.HealthRequest) (*nodepb.HealthReply, error) {
	if rpc.CallerOf(ctx).Subject.Account == "" {
		return s.ownHealth()
	}
	return s.health(ctx)
}

// health returns what the leader knows, whoever leads.
func (s *Service) health(ctx context.Context) (*nodepb.HealthReply, error) {
	leader := s.raft.Leader()
	if leader == s.serverID {
		return s.ownHealth()
	}
	if leader == "" {
		return nil, rpc.ErrNoLeader
	}
	client, err := s.peers.Network(leader)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, healthTimeout)
	defer cancel()
	reply, err := client.Health(ctx, &nodepb.HealthRequest{})
	if err != nil && rpc.Reason(err) == "" {
		err = fmt.Errorf("%s led and does not answer: %w: %w", leader, rpc.ErrNoLeader, err)
	}
	return reply, err
}

func (s *Service) ownHealth() (*nodepb.HealthReply, error) {
	h, err := s.raft.Health()
	if errors.Is(err, consensus.ErrNoHealth) {
		return nil, fmt.Errorf("%s does not lead, or has only begun to: ask again: %w", s.serverID, rpc.ErrNoLeader)
	}
	if err != nil {
		return nil, err
	}
	reply := &nodepb.HealthReply{Leader: s.serverID, Healthy: h.Healthy, FailureTolerance: uint32(h.FailureTolerance)}
	for _, x := range h.Members {
		m, err := s.members.Member(x.ID)
		if err != nil && !errors.Is(err, registry.ErrNotFound) {
			return nil, err
		}
		reply.Members = append(reply.Members, &nodepb.MemberHealth{
			ServerId: x.ID, RaftRole: raftRole(x.Server, s.serverID), Healthy: x.Healthy, SinceMillis: x.Since.UnixMilli(),
			LastContactMillis: contactMillis(x.LastContact), Behind: x.Behind, Level: registry.LevelOf(m), Draining: m.GetDrainingSinceMillis() != 0,
			Fault: string(x.Fault),
		})
	}
	return reply, nil
}

// TransferLeadership hands leadership over. It is the voters' business: a node without a vote may not ask the leader.
func (s NetworkServer) TransferLeadership(ctx context.Context, req *nodepb.TransferLeadershipRequest) (*nodepb.TransferLeadershipReply, error) {
	caller := rpc.CallerOf(ctx).Subject
	if caller.Account != "" {
		if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
			return nil, err
		}
	} else if !caller.Has(identity.Voter) {
		return nil, fmt.Errorf("%s has no vote, and leadership is the business of those who have: %w", caller, rpc.ErrDenied)
	}
	leader := s.raft.Leader()
	switch {
	case leader == s.serverID:
		return s.handOver(ctx, req.GetCode())
	case leader == "" || caller.Account == "":
		return nil, rpc.ErrNoLeader
	}
	client, err := s.peers.Network(leader)
	if err != nil {
		return nil, err
	}
	return client.TransferLeadership(ctx, req)
}

// handOver has the centre of a code lead, any that can if it is empty.
func (s *Service) handOver(ctx context.Context, code string) (*nodepb.TransferLeadershipReply, error) {
	state := s.ledger.State()
	health, err := s.raft.Health()
	if err != nil {
		return nil, fmt.Errorf("%w: %w", rpc.ErrNoLeader, err)
	}
	if code == "" {
		next, err := handToHeir(ctx, s.raft, state, health, s.log)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", rpc.ErrState, err)
		}
		return &nodepb.TransferLeadershipReply{Leader: next}, nil
	}
	m, err := state.Member(code)
	if errors.Is(err, registry.ErrNotFound) || err == nil && !s.members.counts(registry.MemberID(m)) {
		return nil, fmt.Errorf("centre %.12q has no vote, and cannot lead: %w", code, registry.ErrNotMember)
	}
	if err != nil {
		return nil, err
	}
	next := registry.MemberID(m)
	if next == s.serverID {
		return &nodepb.TransferLeadershipReply{Leader: next}, nil
	}
	if m.GetDrainingSinceMillis() != 0 {
		return nil, fmt.Errorf("%s: %w", next, registry.ErrDraining)
	}
	s.log.Info("leadership is handed over", "centre", next)
	if err := s.raft.TransferLeadership(ctx, next); err != nil {
		return nil, fmt.Errorf("%s does not take over, it may be away or behind: %w: %w", next, rpc.ErrState, err)
	}
	return &nodepb.TransferLeadershipReply{Leader: next}, nil
}
