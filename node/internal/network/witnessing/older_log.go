package witnessing

import (
	"context"
	"errors"
	"io"

	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
)

// A member on 0.5 or earlier gives no evidence, but it gives its Raft log. The checkpoints in that have this server's cosignature.

const (
	// mostEntries and mostTerms bound how far back from its applied entry a member's log is read.
	mostEntries = 4096
	mostTerms   = 32
)

// searchOlderLog takes in a checkpoint from the end of a member's log that this server has cosigned and does not know. It reads more
// each time, since a checkpoint is usually among the last entries, and does not repeat a search that has found none.
func (s *Service) searchOlderLog(ctx context.Context, id string, at *nodepb.PositionReply) error {
	var searched uint64
	s.note(id, func(w *witness) { searched = w.searched })
	if searched == at.GetAppliedIndex() {
		return nil
	}

	for back := uint64(4); back <= mostEntries; back *= 4 {
		after := at.GetAppliedIndex() - min(back, at.GetAppliedIndex())
		proof, err := s.unknownCheckpointAfter(ctx, id, after, at.GetAppliedTerm())
		if err != nil {
			return err
		}
		if proof != nil {
			s.heed(id, &nodepb.ServerEvidence{Checkpoint: proof})
			return nil
		}
		if after == 0 {
			break
		}
	}

	s.note(id, func(w *witness) { w.searched = at.GetAppliedIndex() })
	return nil
}

// unknownCheckpointAfter tries the terms that the entry may have, since a member gives its log only after one that is named exactly.
func (s *Service) unknownCheckpointAfter(ctx context.Context, id string, index, lastTerm uint64) ([]byte, error) {
	for back := range min(mostTerms, lastTerm) {
		proof, err := s.unknownCheckpointIn(ctx, id, &nodepb.EntriesRequest{AfterIndex: index, AfterTerm: lastTerm - back})
		if !errors.Is(err, rpc.ErrState) {
			return proof, err
		}
	}
	return nil, nil // the member has cut its log there
}

func (s *Service) unknownCheckpointIn(ctx context.Context, id string, req *nodepb.EntriesRequest) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	client, err := s.c.Peers.Peering(id)
	if err != nil {
		return nil, err
	}
	stream, err := client.Entries(ctx, req)
	if err != nil {
		return nil, err
	}

	for {
		reply, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			return nil, nil
		} else if err != nil {
			return nil, err
		}

		for _, e := range reply.GetEntries() {
			commands, _ := registry.DecodeEntry(e.GetData()) // Raft's own entries hold none
			for _, c := range commands {
				signed := c.GetPublishCheckpoint().GetNote()
				if unknown, err := s.isUnknownCheckpoint(signed); unknown || err != nil {
					return signed, err
				}
			}
		}
	}
}
