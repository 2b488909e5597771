package witnessing

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"dengbei/node/consensus"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
)

// heedOlderPosition stops the only voter if a member on 0.5 or earlier has applied an entry that it lacks. That is the member's word and no
// proof, so a restart ends the stop, and one that has left a position here is not believed.
func (s *Service) heedOlderPosition(ctx context.Context, id string, at *nodepb.PositionReply) error {
	var compared uint64
	s.note(id, func(w *witness) { compared = w.compared })
	proved := slices.ContainsFunc(s.openDoubts(), func(d doubt) bool { return d.Witness == id })
	if proved || !s.isOwnMajority() || at.GetAppliedIndex() == 0 || at.GetAppliedIndex() == compared {
		return nil
	}

	lacks, err := s.lacksApplied(ctx, id, at.GetAppliedIndex(), at.GetAppliedTerm())
	if err != nil {
		return err
	}
	if !lacks {
		s.note(id, func(w *witness) { w.compared = at.GetAppliedIndex() })
		return nil
	}

	complaint := message.New("witness.contradicts", "centre", id)
	s.complain(id, complaint)
	if len(s.kept.of(id).Positions) == 0 {
		s.stopUnproved(id)
	}
	return complaint
}

func (s *Service) stopUnproved(id string) {
	if s.stop(alarm.PutBack, message.New("server.behind_member", "centre", id), message.New("server.keep_disk")) {
		s.putBack.Store(&PutBack{Proof: doubt{Witness: id}, Detected: time.Now()})
	}
}

// lacksApplied reports whether this server's log is known to lack a member's entry, and no recovery explains that.
func (s *Service) lacksApplied(ctx context.Context, id string, index, term uint64) (bool, error) {
	if continues, err := s.c.Raft.Continues(consensus.Position{Applied: index, AppliedTerm: term}); !continues {
		return false, err
	}
	if own, err := s.c.Raft.Position(); err != nil || own.Last < index {
		return err == nil, err
	}

	var own consensus.Entry
	found := errors.New("one entry is enough")
	if err := s.c.Raft.Entries(index-1, term, func(e consensus.Entry) error { own = e; return found }); !errors.Is(err, found) {
		point, cut := s.c.Raft.Point(index)
		return cut == nil && point.Index == index && term != 0 && point.Term != term, nil
	}
	if own.Term != term {
		return true, nil
	}

	// A server that was put back uses a term twice.
	theirs, err := s.entryAfter(ctx, id, index-1, term)
	return theirs != nil && !bytes.Equal(theirs.GetData(), own.Data), err
}

// entryAfter returns nil if the member has cut its log there.
func (s *Service) entryAfter(ctx context.Context, id string, index, term uint64) (*nodepb.LogEntry, error) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	client, err := s.c.Peers.Peering(id)
	if err != nil {
		return nil, err
	}
	stream, err := client.Entries(ctx, &nodepb.EntriesRequest{AfterIndex: index, AfterTerm: term})
	if err != nil {
		return nil, err
	}

	reply, err := stream.Recv()
	if entries := reply.GetEntries(); len(entries) > 0 && entries[0].GetIndex() == index+1 {
		return entries[0], nil
	}
	if errors.Is(err, rpc.ErrState) || errors.Is(err, io.EOF) {
		return nil, nil
	}
	return nil, err
}
