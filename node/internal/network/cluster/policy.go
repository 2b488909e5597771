package cluster

import (
	"context"
	"slices"

	"google.golang.org/grpc"

	"dengbei/node/internal/network/checkpoint"
	"dengbei/node/nodepb"
	"dengbei/registry/tlog"
)

// Policy returns the policy file that certificates of this network are checked with: the present one, or the one of the
// time when a record's certificate was made. Voters may have been replaced in between.
func (s NetworkServer) Policy(_ context.Context, req *nodepb.PolicyRequest) (*nodepb.PolicyReply, error) {
	state := s.ledger.State()
	if req.GetNumber() == "" {
		p, err := state.Policy()
		if err != nil {
			return nil, err
		}
		return &nodepb.PolicyReply{Policy: p.Format()}, nil
	}
	rec, err := state.RecordByNumber(req.GetNumber())
	if err != nil {
		return nil, err
	}
	_, p, err := checkpoint.CoveredBy(state, rec.GetSeq())
	if err != nil {
		return nil, err
	}
	return &nodepb.PolicyReply{Policy: p.Format()}, nil
}

// PolicyHistory streams the policies that were in force, from the first to the present one. Every centre writes the same.
func (s NetworkServer) PolicyHistory(_ *nodepb.PolicyHistoryRequest, stream grpc.ServerStreamingServer[nodepb.PolicyHistoryReply]) error {
	links, err := s.ledger.State().PolicyHistory()
	if err != nil {
		return err
	}
	text, err := tlog.FormatHistory(links)
	if err != nil {
		return err
	}
	for piece := range slices.Chunk(text, 1<<20) {
		if err := stream.Send(&nodepb.PolicyHistoryReply{Data: piece}); err != nil {
			return err
		}
	}
	return nil
}
