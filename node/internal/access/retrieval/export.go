package retrieval

import (
	"context"
	"encoding/hex"

	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

// GiveOut registers a restore of records around send, which gives their files to the caller in a form of its own and returns how much that was.
// Two officers must have approved the call.
func (s *Service) GiveOut(ctx context.Context, positions []uint64, note string, send func(restore string) (files, sizeBytes uint64, err error)) error {
	if err := s.units.Permitted(positions); err != nil {
		return err
	}
	for _, seq := range positions {
		rec, err := s.ledger.State().RecordBySeq(seq)
		if err == nil {
			err = s.NoneWithheld(ctx, rec)
		}
		if err != nil {
			return err
		}
	}
	g := &grant{by: call.AskerOf(rpc.CallerOf(ctx).Subject), note: note}
	r, err := s.begin(ctx, &nodepb.RestoreRequest{}, g, &selection{records: positions}, s.ledger.State().Size())
	if err != nil {
		return err
	}
	defer s.repos.Urgent.Begin()()
	var sent payload
	if sent.files, sent.sizeBytes, err = send(hex.EncodeToString(r.GetId())); err != nil {
		return err
	}
	return s.endItems(r, g, sent)
}
