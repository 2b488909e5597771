package replacement

import (
	"context"
	"slices"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/disaster/snapshot"
	"dengbei/node/internal/host/job"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

// SurvivorsServer answers other centres.
type SurvivorsServer struct {
	nodepb.UnimplementedSurvivorsServer
	*Service

	NoticeOf func(serverID string) (*nodepb.LossNoticeReply, error)
}

// Export implements [nodepb.SurvivorsServer].
func (s SurvivorsServer) Export(_ *nodepb.ExportRequest, stream nodepb.Survivors_ExportServer) error {
	return s.export(stream.Send)
}

func (s *Service) export(send func(*nodepb.ExportReply) error) error {
	if s.c.Diverged() {
		return message.New("loss.diverged").Wrap(rpc.ErrState)
	}
	return snapshot.Export(s.c.Ledger.State(), s.c.Raft.Point, send)
}

// Commit implements [nodepb.SurvivorsServer].
func (s SurvivorsServer) Commit(ctx context.Context, req *nodepb.CommitToRecoveryRequest) (*nodepb.RecoveryCommitment, error) {
	return s.commit(ctx, req)
}

func (s *Service) commit(ctx context.Context, req *nodepb.CommitToRecoveryRequest) (*nodepb.RecoveryCommitment, error) {
	notice := req.GetNotice()
	if err := s.c.Cluster.VerifyNotice(notice, req.GetCaCertificates()); err != nil {
		return nil, err
	}
	if !s.c.Store.isOpen(notice) || slices.Contains(notice.GetLost(), notice.GetSuccessor()) { // such a notice only confirms a revocation
		return nil, errChanged
	}
	if err := s.checkSilent(ctx, notice.GetLost()); err != nil {
		return nil, err
	}
	if err := s.checkNoLeader(ctx); err != nil {
		return nil, err
	}

	// The position is read last: from here on, the lost servers can add nothing to this log.
	if err := s.c.Store.commit(notice); err != nil {
		return nil, err
	}
	s.c.Mux.CloseProto(identity.ProtoRaft, func(identity.Subject) bool { return true })

	position, err := s.ownPosition(ctx)
	if err != nil {
		return nil, err
	}
	voters, err := s.voters()
	return &nodepb.RecoveryCommitment{ServerId: s.c.ServerID, Position: position, Voters: voters}, err
}

// leaderTimeout is longer than a node takes to notice that its leader is gone.
const leaderTimeout = 15 * time.Second

func (s *Service) checkNoLeader(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, leaderTimeout)
	defer cancel()

	for s.c.Cluster.HasQuorum() || s.c.Raft.IsLeader() {
		if ctx.Err() != nil {
			return message.New("loss.has_leader").Wrap(rpc.ErrState)
		}
		job.Sleep(ctx, 200*time.Millisecond)
	}
	return nil
}

// commitAll has every survivor commit to a notice.
func (s *Service) commitAll(ctx context.Context, req *nodepb.CommitToRecoveryRequest) ([]*nodepb.RecoveryCommitment, error) {
	ids, err := s.survivors(req.GetNotice().GetLost())
	if err != nil {
		return nil, err
	}
	if !slices.Contains(ids, s.c.ServerID) {
		return nil, errChanged
	}
	return commitEach(ctx, ids, req, s.commitAt)
}

func (s *Service) commitAt(ctx context.Context, serverID string, req *nodepb.CommitToRecoveryRequest) (*nodepb.RecoveryCommitment, error) {
	if serverID == s.c.ServerID {
		return s.commit(ctx, req)
	}
	return remote{s.c.Peers}.Commit(ctx, serverID, req)
}

// Notice implements [nodepb.SurvivorsServer].
func (s SurvivorsServer) Notice(_ context.Context, req *nodepb.LossNoticeRequest) (*nodepb.LossNoticeReply, error) {
	return s.NoticeOf(req.GetServerId())
}
