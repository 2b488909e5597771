package cluster

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/host/job"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// New keys for what centres know each other by: the CA and their own credentials. Each is on disk before it is registered, and the registry says
// which one counts, so a node may be killed anywhere. See docs/design/access-control.md.

// keyRetry is the backoff of the jobs that follow a change of keys.
var keyRetry = job.Backoff{First: time.Second, Max: 5 * time.Minute}

// credentialsJob keeps this centre's credentials from ending, and under the network's CA.
func (s *Service) credentialsJob() job.Job {
	set := clockSetting()
	changes := func() uint64 {
		network, _ := s.ledger.State().Network() // none has no former CA
		version := uint64(len(network.GetFormerCaCertificates())) + s.halfway.Load() + set()<<32
		if s.ledger.DateInDoubt() { // a renewal that waits for the date follows as soon as that is confirmed
			version += 1 << 31
		}
		return version
	}
	return job.Job{
		Name: "renew-credentials", Every: 12 * time.Hour, Version: changes, Retry: keyRetry, Failure: job.Warn("a credential is not renewed yet"),
		Run: job.Plain(func(ctx context.Context) error {
			if err := FollowCA(s.ledger.State(), s.trust); err != nil {
				return err
			}
			return errors.Join(s.changeCredential(ctx, false), s.RenewDue(ctx, time.Now()))
		}),
	}
}

// untrustedJob closes connections that were opened with a credential which counts no more.
func (s *Service) untrustedJob() job.Job {
	const every = 20 * time.Second // twice that is within the minute that docs/security.md promises
	return job.Job{
		Name: "drop-untrusted", Every: every, Version: func() uint64 { return s.ledger.State().Roster() }, Retry: keyRetry,
		Failure: job.Warn("the network's CA is not known"),
		Run: job.Plain(func(context.Context) error {
			if err := FollowCA(s.ledger.State(), s.trust); err != nil {
				return err
			}
			s.mux.CloseUntrusted(s.trust)
			s.peers.DropUntrusted(every)
			return nil
		}),
	}
}

// FollowCA has trust follow the CA that a replica names.
func FollowCA(state *registry.State, trust *identity.Trust) error {
	network, err := state.Network()
	if errors.Is(err, registry.ErrNotFound) || err == nil && len(network.GetFormerCaCertificates()) == 0 {
		return nil
	}
	if err != nil {
		return err
	}
	cas, err := x509.ParseCertificates(slices.Concat(registry.CAs(network)...))
	if err != nil {
		return fmt.Errorf("the network's CA: %w", err)
	}
	trust.Follow(cas[0], cas[1:])
	return nil
}

// RotateCA makes the CA's successor, or has that take over: in between it is copied, so that the network never hangs on one disk. Members
// have their credentials renewed by it as they hear of it.
func (s NetworkServer) RotateCA(ctx context.Context, req *nodepb.RotateCARequest) (*nodepb.RotateReply, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	return s.Rotate(ctx, req.GetFingerprint())
}

// Rotate is [NetworkServer.RotateCA]. successor is a fingerprint, or empty.
func (s *Service) Rotate(ctx context.Context, successor string) (*nodepb.RotateReply, error) {
	if _, err := s.heldCA(ctx); err != nil {
		return nil, err
	}
	s.orders.Lock()
	defer s.orders.Unlock()
	if err := s.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil { // a successor may have taken over
		return nil, err
	}
	ca, err := s.heldCA(ctx)
	if err != nil {
		return nil, err
	}
	if successor == "" { // one that was made earlier may have been stolen with the CA
		if err := identity.DropNextCA(datadir.CA.Path(s.cfg)); err != nil {
			return nil, err
		}
	}
	next, err := ca.Successor(datadir.CA.Path(s.cfg))
	if err != nil {
		return nil, err
	}
	reply := &nodepb.RotateReply{Fingerprint: fmt.Sprintf("%x", next.Fingerprint())}
	if successor == "" {
		return reply, nil
	}
	if successor != reply.GetFingerprint() {
		return nil, fmt.Errorf("the successor is %s, copy that: %w", reply.GetFingerprint(), rpc.ErrInvalid)
	}
	c := &registrypb.RotateCA{Certificate: next.Cert.Raw}
	if c.Signature, err = ca.Sign(registry.SuccessionStatement(s.network.GetOrigin(), c.GetCertificate())); err != nil {
		return nil, err
	}
	if _, err := s.ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_RotateCa{RotateCa: c}}); err != nil {
		return nil, err
	}
	if err := errors.Join(FollowCA(s.ledger.State(), s.trust), s.renewOwn(ctx)); err != nil { // an invitation names the CA that this node shows
		return nil, err
	}
	network, err := s.ledger.State().Network()
	reply.Generation = uint64(len(network.GetFormerCaCertificates()))
	return reply, err
}

// RotateCredential gives this node's credential another key.
func (s NetworkServer) RotateCredential(ctx context.Context, _ *nodepb.RotateRequest) (*nodepb.RotateReply, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), caTimeout) // half of it would leave two keys that count
	defer cancel()
	if err := s.changeCredential(ctx, true); err != nil {
		s.halfway.Add(1)
		return nil, err
	}
	cred := s.cred.Load()
	return &nodepb.RotateReply{Generation: cred.Subject.Generation, Fingerprint: fmt.Sprintf("%x", cred.Key())}, nil
}

// callsEnd is how long calls have that began under a credential's key before.
const callsEnd = 2 * time.Second

// changeCredential brings a change of this node's key to its end. If none is under way, it does nothing unless it is to begin one.
func (s *Service) changeCredential(ctx context.Context, begin bool) error {
	s.renewing.Lock()
	defer s.renewing.Unlock()
	dir, next := datadir.CredentialsDir(s.cfg), identity.Next(NodeCredential)
	if begin = begin || identity.HasKey(dir, next); !begin && s.cred.Load().Subject.Generation == 0 {
		return nil
	}
	if err := errors.Join(identity.Settle(dir, NodeCredential), s.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE)); err != nil {
		return err
	}
	m, err := s.ledger.State().MemberByServerID(s.serverID)
	if err != nil {
		return err
	}
	cred, err := identity.Load(dir, NodeCredential)
	if err != nil {
		return err
	}
	if cred.Subject.Generation <= m.GetCredentialGeneration() {
		if !begin {
			return nil
		}
		cred, err = s.certifyKey(next, func(csr []byte) (issued, error) {
			key, err := identity.RequestKeySHA256(csr)
			if err == nil {
				err = s.registerCredential(ctx, m, key, false)
			}
			if err != nil {
				return nil, err
			}
			return s.AskForRenewal(ctx, csr)
		})
		if err == nil {
			err = identity.Promote(dir, NodeCredential)
		}
		if err != nil {
			return err
		}
	} else if err := s.registerCredential(ctx, m, cred.Key(), false); err != nil { // a recovery of the network may have lost that
		return err
	}
	s.cred.Store(cred)
	s.peers.Redial()
	defer s.peers.CloseOld()
	job.Sleep(ctx, callsEnd)
	return s.registerCredential(ctx, m, cred.Key(), true)
}

func (s *Service) registerCredential(ctx context.Context, m *registrypb.Member, key [32]byte, done bool) (err error) {
	c := &registrypb.RotateCredential{
		Code: m.GetCode(), Serial: m.GetSerial(), Generation: m.GetCredentialGeneration() + 1, CredentialSha256: key[:], Done: done,
	}
	if _, c.Signature, err = s.keys.SignStatement(func(origin string) []byte { return registry.CredentialStatement(origin, c) }); err != nil {
		return err
	}
	_, err = s.ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_RotateCredential{RotateCredential: c}})
	return err
}
