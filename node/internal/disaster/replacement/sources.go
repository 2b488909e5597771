package replacement

import (
	"context"
	"errors"
	"io"

	"google.golang.org/grpc"

	"dengbei/node/internal/network/cluster"
	"dengbei/node/nodepb"
)

// best returns the survivor that ranks highest, and this centre among equals. All of them must answer.
func (s *Service) best(ctx context.Context, lost []string, above func(a, b *nodepb.PositionReply) bool) (string, error) {
	ids, err := s.survivors(lost)
	if err != nil {
		return "", err
	}

	at, best := s.positionsNow(ctx, ids), s.c.ServerID
	for _, id := range ids {
		if at[id].Err != nil {
			return "", fromSurvivor(id, at[id].Err)
		}
		if above(at[id].PositionReply, at[best].PositionReply) {
			best = id
		}
	}
	return best, nil
}

// hasBetterState prefers a state that the voters have not contradicted, and then a newer one.
func hasBetterState(a, b *nodepb.PositionReply) bool {
	return !a.GetDiverged() && (b.GetDiverged() || a.GetAppliedIndex() > b.GetAppliedIndex())
}

func hasLongerLog(a, b *nodepb.PositionReply) bool {
	return cluster.PlaceOf(a).Ahead(cluster.PlaceOf(b))
}

// exportBest sends the most complete registry that a survivor has.
func (s *Service) exportBest(ctx context.Context, lost []string, send func(*nodepb.ExportReply) error) error {
	source, err := s.best(ctx, lost, hasBetterState)
	if err != nil {
		return err
	}
	if source == s.c.ServerID {
		return s.export(send)
	}

	conn, err := s.c.Peers.Bulk(source)
	if err != nil {
		return err
	}
	stream, err := nodepb.NewSurvivorsClient(conn).Export(ctx, &nodepb.ExportRequest{})
	if err == nil {
		err = receive(stream, send)
	}
	return fromSurvivor(source, err)
}

// bestEntries sends the end of the most complete log that a survivor has.
func (s *Service) bestEntries(ctx context.Context, lost []string, after *nodepb.EntriesRequest, send func(*nodepb.EntriesReply) error) error {
	source, err := s.best(ctx, lost, hasLongerLog)
	if err != nil {
		return err
	}
	if source == s.c.ServerID {
		return s.c.Cluster.SendEntries(after, send)
	}

	client, err := s.c.Peers.Peering(source)
	if err != nil {
		return err
	}
	stream, err := client.Entries(ctx, after)
	if err == nil {
		err = receive(stream, send)
	}
	return fromSurvivor(source, err)
}

// receive passes every message of a stream to f.
func receive[T nodepb.ExportReply | nodepb.EntriesReply](stream grpc.ServerStreamingClient[T], f func(*T) error) error {
	for {
		reply, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if err := f(reply); err != nil {
			return err
		}
	}
}
