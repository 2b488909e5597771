package witnessing

import (
	"context"
	"errors"
	"os"
	"slices"

	"dengbei/node/internal/host/datadir"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

var errRevoked = message.New("loss.this_server")

// HeedNotice stops this server if the CA has declared it lost or revoked.
func (s *Service) HeedNotice(reply *nodepb.LossNoticeReply) error {
	if !slices.Contains(reply.GetNotice().GetLost(), s.c.ServerID) {
		return nil
	}
	if err := s.c.Cluster.VerifyNotice(reply.GetNotice(), reply.GetCaCertificates()); err != nil {
		return err
	}

	s.leave(errRevoked)
	path := datadir.DeclaredLost.Path(s.c.Node)
	if _, err := os.Stat(path); err == nil || !reply.GetRegistered() { // an unregistered recovery may still be withdrawn
		return nil
	}
	return datadir.WriteFile(path, registry.LossStatement(s.c.Origin, reply.GetNotice()))
}

// NoticeOf returns a loss notice that names a server. The reply is empty if this member has none.
func (s *Service) NoticeOf(serverID string) (*nodepb.LossNoticeReply, error) {
	state := s.c.Ledger.State()
	network, err := state.Network()
	if err != nil && !errors.Is(err, registry.ErrNotFound) {
		return nil, err
	}

	// A kept notice counts only while the registry agrees: a recovery may have lost the revocation.
	if m, err := state.MemberByServerID(serverID); err == nil && !registry.Active(m) {
		if kept := s.kept.of(serverID).Notice; kept != nil {
			return kept, nil
		}
		if signed, err := s.signNotice(serverID); err == nil {
			return signed, nil
		}
	}

	for _, r := range network.GetRecoveries() {
		if notice := r.GetContinuation().GetNotice(); slices.Contains(notice.GetLost(), serverID) {
			return &nodepb.LossNoticeReply{Notice: notice, Registered: true}, nil
		}
	}
	if notice := s.c.Commitment(); slices.Contains(notice.GetLost(), serverID) {
		return &nodepb.LossNoticeReply{Notice: notice}, nil
	}
	return &nodepb.LossNoticeReply{}, nil
}

// signNotice makes a notice for a revoked server, if the CA is here. The server is its own successor, so no recovery can use it.
func (s *Service) signNotice(serverID string) (*nodepb.LossNoticeReply, error) {
	if err := s.Stopped(); err != nil {
		return nil, err
	}
	ca, err := s.c.CA.Current()
	if err != nil {
		return nil, err
	}
	if ca == nil || s.c.Cluster.CAHolder() != s.c.ServerID {
		return nil, errors.New("the CA is not here")
	}

	notice := &registrypb.LossNotice{Lost: []string{serverID}, Successor: serverID}
	notice.Signature, err = ca.Sign(registry.LossStatement(s.c.Origin, notice))
	return &nodepb.LossNoticeReply{Notice: notice, Registered: true, CaCertificates: ca.DER()}, err
}

// collectNotices keeps a notice for each revoked server, which may return while the centre with the CA is off.
func (s *Service) collectNotices(ctx context.Context) error {
	all, err := s.c.Ledger.State().AllMembers()
	if err != nil {
		return err
	}

	ctx, cancel := context.WithTimeout(ctx, answerWait)
	defer cancel()
	for _, m := range all {
		id := registry.MemberID(m)
		if registry.Active(m) || s.kept.of(id).Notice != nil {
			continue
		}

		notice, err := s.fetchNotice(ctx, id)
		if err != nil {
			return err
		}
		if !notice.GetRegistered() {
			continue // that centre is behind
		}
		if err := s.kept.change(id, func(k *kept) { *k = kept{Notice: notice, Restrictions: k.Restrictions} }); err != nil {
			return err
		}
	}
	return nil
}

func (s *Service) fetchNotice(ctx context.Context, serverID string) (*nodepb.LossNoticeReply, error) {
	holder := s.c.Cluster.CAHolder()
	if holder == s.c.ServerID {
		return s.signNotice(serverID)
	}

	client, err := s.client(holder)
	if err != nil {
		return nil, err
	}
	evidence, err := client.Evidence(ctx, &nodepb.ServerEvidenceRequest{ServerId: serverID})
	return evidence.GetLoss(), err
}
