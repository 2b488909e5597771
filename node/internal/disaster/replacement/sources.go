package replacement

import (
	"cmp"
	"context"
	"errors"
	"io"
	"sync"
	"time"

	"google.golang.org/grpc"

	"dengbei/node/internal/network/cluster"
	"dengbei/node/internal/network/upgrade"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

// best returns the survivor that ranks highest, and this centre among equals. All of them must answer.
func (s *Service) best(ctx context.Context, lost []string, above func(a, b *nodepb.PositionReply) bool) (string, error) {
	ids, err := s.survivors(lost)
	if err != nil {
		return "", err
	}

	at, best := s.awaitPositions(ctx, ids), s.c.ServerID
	for _, id := range ids {
		if m, _ := s.c.Ledger.State().MemberByServerID(id); m.GetOutgoingOnly() && !answered(at[id].Err) { // it was just listed
			return "", message.New("loss.no_tunnel", "centre", codeOf(id)).Wrap(rpc.ErrState)
		}
		if at[id].Err != nil {
			return "", fromSurvivor(id, at[id].Err)
		}
		if above(at[id].PositionReply, at[best].PositionReply) {
			best = id
		}
	}
	return best, s.checkPrograms(ctx, ids)
}

// checkPrograms refuses while a survivor's program is too old. It would not withhold its records after a jump, if it could read one.
func (s *Service) checkPrograms(ctx context.Context, ids []string) error {
	others := without(ids, []string{s.c.ServerID})
	failures := make([]error, len(others))

	var asking sync.WaitGroup
	for i, id := range others {
		asking.Go(func() { failures[i] = upgrade.Check(ctx, s.c.Peers, id) })
	}
	asking.Wait()
	return errors.Join(failures...)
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
	return fromSurvivor(source, remote{s.c.Peers}.Entries(ctx, source, after, send))
}

// Others are the other centres, as a [StoppedVoter] asks them.
type Others interface {
	Positions(ctx context.Context, ids []string) map[string]cluster.Position
	CheckProgram(ctx context.Context, id string) error
	Entries(ctx context.Context, id string, after *nodepb.EntriesRequest, send func(*nodepb.EntriesReply) error) error
	Commit(ctx context.Context, id string, req *nodepb.CommitToRecoveryRequest) (*nodepb.RecoveryCommitment, error)
}

// Remote returns the centres that peers reaches.
func Remote(peers *rpc.Peers) Others { return remote{peers} }

type remote struct{ peers *rpc.Peers }

// Positions implements [Others].
func (r remote) Positions(ctx context.Context, ids []string) map[string]cluster.Position {
	return cluster.PositionsOf(ctx, r.peers, ids)
}

// CheckProgram implements [Others].
func (r remote) CheckProgram(ctx context.Context, id string) error {
	return upgrade.Check(ctx, r.peers, id)
}

// Entries implements [Others].
func (r remote) Entries(ctx context.Context, id string, after *nodepb.EntriesRequest, send func(*nodepb.EntriesReply) error) error {
	client, err := r.peers.Peering(id)
	if err != nil {
		return err
	}
	stream, err := client.Entries(ctx, after)
	if err != nil {
		return err
	}
	return receive(stream, send)
}

// Commit implements [Others].
func (r remote) Commit(ctx context.Context, id string, req *nodepb.CommitToRecoveryRequest) (*nodepb.RecoveryCommitment, error) {
	conn, err := r.peers.Conn(id)
	if err != nil {
		return nil, err
	}

	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	reply, err := nodepb.NewSurvivorsClient(conn).Commit(ctx, req)
	if err != nil {
		return nil, fromSurvivor(id, err)
	}
	reply.ServerId = id // no centre answers for another
	return reply, nil
}

type commitAtFunc func(ctx context.Context, id string, req *nodepb.CommitToRecoveryRequest) (*nodepb.RecoveryCommitment, error)

// commitEach has servers commit to a notice. The first is asked alone: it decides between two recoveries that start at once, and the
// other one then holds no commitment.
func commitEach(ctx context.Context, ids []string, req *nodepb.CommitToRecoveryRequest, commit commitAtFunc) ([]*nodepb.RecoveryCommitment, error) {
	if len(ids) == 0 {
		return nil, nil
	}
	all, failures := make([]*nodepb.RecoveryCommitment, len(ids)), make([]error, len(ids))
	if all[0], failures[0] = commit(ctx, ids[0], req); failures[0] != nil {
		return nil, failures[0]
	}

	var asking sync.WaitGroup
	for i := 1; i < len(ids); i++ {
		asking.Go(func() { all[i], failures[i] = commit(ctx, ids[i], req) })
	}
	asking.Wait()
	return all, cmp.Or(failures...)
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
