package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/node/internal/network/checkpoint"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// PeeringServer is what other nodes ask.
type PeeringServer struct {
	nodepb.UnimplementedPeeringServer
	*Service
}

// Propose admits and commits commands that another node forwards. They are not forwarded again.
func (s PeeringServer) Propose(ctx context.Context, req *nodepb.ProposeRequest) (*nodepb.ProposeReply, error) {
	if len(req.GetCommands()) > ledger.MaxGroupCommands {
		return nil, fmt.Errorf("%d commands in one call, at most %d: %w", len(req.GetCommands()), ledger.MaxGroupCommands, rpc.ErrInvalid)
	}
	caller := rpc.CallerOf(ctx).Subject
	commands := make([]*registrypb.Command, len(req.GetCommands()))
	size := 0
	for i, b := range req.GetCommands() {
		if size += len(b); size > ledger.MaxGroupBytes {
			return nil, fmt.Errorf("more than %d bytes of commands in one call: %w", ledger.MaxGroupBytes, rpc.ErrInvalid)
		}
		commands[i] = &registrypb.Command{}
		if err := proto.Unmarshal(b, commands[i]); err != nil {
			return nil, fmt.Errorf("command %d: %w: %w", i, registry.ErrMalformed, err)
		}
		if err := competent(s.ledger.State().Divisions(), caller, s.CAHolder, commands[i]); err != nil {
			return nil, fmt.Errorf("command %d: %w", i, err)
		}
		if err := s.members.checkAnswers(commands[i].GetChangeAddress()); err != nil {
			return nil, err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, ledger.ProposeTimeout)
	defer cancel()
	outcomes, index, err := s.ledger.ProposeHere(ctx, commands)
	if err != nil {
		return nil, noLeader(err)
	}
	return &nodepb.ProposeReply{Outcomes: outcomes, AppliedIndex: index, Term: s.raft.LeaderTerm()}, nil
}

// ReadIndex answers a linearizable read point.
func (s PeeringServer) ReadIndex(ctx context.Context, _ *nodepb.ReadIndexRequest) (*nodepb.ReadIndexReply, error) {
	index, err := s.raft.ReadIndex(ctx)
	if err != nil {
		return nil, noLeader(err)
	}
	return &nodepb.ReadIndexReply{Index: index, Term: s.raft.LeaderTerm()}, nil
}

// Cosign waits a moment for this replica to catch up, recomputes and signs.
func (s PeeringServer) Cosign(ctx context.Context, req *nodepb.CosignRequest) (*nodepb.CosignReply, error) {
	caller := rpc.CallerOf(ctx).Subject.ServerID()
	if leader := s.raft.Leader(); caller != leader {
		return nil, fmt.Errorf("%s asks for a cosignature, which is the leader's business, here %q: %w", caller, leader, rpc.ErrDenied)
	}
	s.raft.NoteCommitted(req.GetTerm(), req.GetAppliedIndex())
	for {
		wait := s.ledger.State().Changed()
		line, err := s.cosigner.Cosign(ctx, req.GetNote())
		if err == nil {
			return &nodepb.CosignReply{Line: line}, nil
		}
		if errors.Is(err, rpc.ErrDiverged) {
			s.incidents.Raise(alarm.Diverged, message.New("log.not_countersigned", "centre", caller), err)
			return nil, err
		}
		if !errors.Is(err, checkpoint.ErrBehind) {
			return nil, fmt.Errorf("%w: %w", rpc.ErrState, err)
		}
		select {
		case <-wait:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// Clock tells this node's time.
func (s PeeringServer) Clock(context.Context, *nodepb.ClockRequest) (*nodepb.ClockReply, error) {
	return &nodepb.ClockReply{NowMillis: time.Now().UnixMilli(), RegistryMillis: s.ledger.State().NowMillis()}, nil
}

// noLeader gives what consensus says a public reason.
func noLeader(err error) error {
	if rpc.ReasonOf(err) == "INTERNAL" {
		return fmt.Errorf("%w: %w", rpc.ErrNoLeader, err)
	}
	return err
}
