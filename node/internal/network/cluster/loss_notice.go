package cluster

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"time"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/host/job"
	"dengbei/node/message"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// VerifyNotice checks the CA's signature on a loss notice. successors may have later CAs than this replica knows, in DER and newest first.
func (s *Service) VerifyNotice(notice *registrypb.LossNotice, successors []byte) error {
	if err := FollowCA(s.ledger.State(), s.trust); err != nil {
		return err
	}
	chain, err := x509.ParseCertificates(successors)
	if err != nil {
		return fmt.Errorf("CA of the loss notice: %w: %w", rpc.ErrInvalid, err)
	}

	ca := s.trust.CA()
	for i := slices.IndexFunc(chain, ca.Equal) - 1; i >= 0 && chain[i].IsCA && chain[i].CheckSignatureFrom(ca) == nil; i-- {
		ca = chain[i]
	}
	if ca.CheckSignature(x509.ECDSAWithSHA256, registry.LossStatement(s.network.GetOrigin(), notice), notice.GetSignature()) != nil {
		return fmt.Errorf("loss notice: %w", registry.ErrSignature)
	}
	return nil
}

// lostPath is there once this server has learnt that the network went on without it.
func lostPath(cfg config.Config) string { return datadir.DeclaredLost.Path(cfg) }

var errDeclaredLost = message.New("loss.this_server")

// stopIfLost keeps a server from signing that has learnt of its loss in an earlier run.
func (s *Service) stopIfLost() {
	if _, err := os.Stat(lostPath(s.cfg)); err == nil {
		s.leave(errDeclaredLost)
	}
}

// noticeJob asks whether this server was declared lost. The first time is left to [Service.afterNotices].
func (s *Service) noticeJob() job.Job {
	return job.Job{
		Name: "loss-notices", Delay: divergenceEvery, Every: divergenceEvery, Failure: job.Warn("the other centres are not asked for loss notices"),
		When: func() bool { return s.isVoter() || !s.HasQuorum() }, // no leader serves a revoked member
		Run:  job.Plain(s.askForNotices),
	}
}

// afterNotices has a voter ask for loss notices before each run of the job that lets it countersign.
func (s *Service) afterNotices(consult job.Job) job.Job {
	run := consult.Run
	consult.Run = func(ctx context.Context) (time.Duration, error) {
		if s.isVoter() {
			if err := s.askForNotices(ctx); err != nil { // a forged notice must not keep this centre from signing
				s.log.Warn("a loss notice was not heeded", "err", err)
			}
		}
		return run(ctx)
	}
	return consult
}

func (s *Service) isVoter() bool { return s.cred.Load().Subject.Has(identity.Voter) }

// noticeWait bounds how long silent members delay the first checkpoint after a start.
const noticeWait = 3 * time.Second

func (s *Service) askForNotices(ctx context.Context) error {
	members, err := s.MembersAsDialled()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, noticeWait)
	defer cancel()

	var asking sync.WaitGroup
	failures := make([]error, len(members))
	for i, m := range members {
		if registry.MemberID(m) != s.serverID {
			asking.Go(func() { failures[i] = s.HeedNotice(s.noticeAt(ctx, m.GetPeerAddress())) })
		}
	}
	asking.Wait()
	return errors.Join(failures...)
}

// noticeAt returns nil if the centre does not answer. It shows no credential, which a survivor would refuse.
func (s *Service) noticeAt(ctx context.Context, address string) *nodepb.LossNoticeReply {
	client, err := rpc.DialEnrolment(address, s.cfg.ProxyURL(), identity.ClientTLS(nil, s.trust, identity.ExpectCentre, identity.ProtoGRPC))
	if err != nil {
		return nil
	}
	defer client.Close()

	reply, _ := client.Survivors.Notice(ctx, &nodepb.LossNoticeRequest{ServerId: s.serverID}) // silence has alarms of its own
	return reply
}

// HeedNotice stops this server's signing if the CA has declared it lost.
func (s *Service) HeedNotice(reply *nodepb.LossNoticeReply) error {
	if !slices.Contains(reply.GetNotice().GetLost(), s.serverID) {
		return nil
	}
	if err := s.VerifyNotice(reply.GetNotice(), nil); err != nil {
		return err
	}

	s.leave(errDeclaredLost)
	if !reply.GetRegistered() { // the recovery may still be withdrawn
		return nil
	}
	return datadir.WriteFile(lostPath(s.cfg), registry.LossStatement(s.network.GetOrigin(), reply.GetNotice()))
}
