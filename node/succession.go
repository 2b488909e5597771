package node

import (
	"bytes"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/job"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// New keys for what centres know each other by: the CA and their own credentials. Each is on disk before it is registered, and the registry says
// which one counts, so a node may be killed anywhere. See docs/design/0023-people-and-rights.md.

// keyRetry is the backoff of the jobs that follow a change of keys.
var keyRetry = job.Backoff{First: time.Second, Max: 5 * time.Minute}

// credentialsJob keeps this centre's credentials from ending, and under the network's CA.
func (n *Node) credentialsJob() job.Job {
	changes := func() uint64 {
		network, _ := n.ledger.state().Network() // none has no former CA
		return uint64(len(network.GetFormerCaCertificates())) + n.halfway.Load()
	}
	return job.Job{
		Name: "renew-credentials", Every: 12 * time.Hour, Version: changes, Retry: keyRetry, Failure: job.Warn("a credential is not renewed yet"),
		Run: job.Plain(func(ctx context.Context) error {
			if err := n.followCA(); err != nil {
				return err
			}
			return errors.Join(n.changeCredential(ctx, false), n.renewDue(ctx, time.Now()))
		}),
	}
}

// untrustedJob closes connections that were opened with a credential which counts no more.
func (n *Node) untrustedJob() job.Job {
	const every = 20 * time.Second // twice that is within the minute that docs/security.md promises
	return job.Job{
		Name: "drop-untrusted", Every: every, Version: func() uint64 { return n.ledger.state().Roster() }, Retry: keyRetry,
		Failure: job.Warn("the network's CA is not known"),
		Run: job.Plain(func(context.Context) error {
			if err := n.followCA(); err != nil {
				return err
			}
			n.mux.CloseUntrusted(n.trust)
			n.peers.DropUntrusted(every)
			return nil
		}),
	}
}

// followCA has this node trust the CA that its replica names.
func (n *Node) followCA() error {
	network, err := n.fsm.State().Network()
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
	n.trust.Follow(cas[0], cas[1:])
	return nil
}

// heldCA returns the CA that lies on this machine, nil if none does. Once the registry names its successor, that takes its place.
func (n *Node) heldCA() (*identity.CA, error) {
	n.caMu.Lock()
	defer n.caMu.Unlock()
	network, err := n.fsm.State().Network()
	if n.ca == nil || errors.Is(err, registry.ErrNotFound) {
		return n.ca, nil
	}
	if err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(network.GetFormerCaCertificates(), func(der []byte) bool { return bytes.Equal(der, n.ca.Cert.Raw) }) {
		return n.ca, nil
	}
	if there, err := identity.LoadCA(n.cfg.Path("ca")); err == nil && bytes.Equal(there.Cert.Raw, network.GetCaCertificate()) {
		n.ca = there // a promotion has failed behind its first step
		return there, nil
	}
	next, err := identity.LoadNextCA(n.cfg.Path("ca"))
	if err != nil || !bytes.Equal(next.Cert.Raw, network.GetCaCertificate()) {
		return nil, errors.Join(fmt.Errorf("the CA in %s was replaced: remove it, and bring a copy of the present one with `dengbei network take-ca`: %w",
			n.cfg.Path("ca"), rpc.ErrElsewhere), err)
	}
	if err := identity.PromoteCA(n.cfg.Path("ca")); err != nil {
		return nil, err
	}
	n.ca = next
	return next, nil
}

// RotateCA makes the CA's successor, or has that take over: in between it is copied, so that the network never hangs on one disk. Members
// have their credentials renewed by it as they hear of it.
func (s networkService) RotateCA(ctx context.Context, req *nodepb.RotateCARequest) (*nodepb.RotateReply, error) {
	n := s.n
	_, done, err := n.order(ctx, n.cfg.Centre)
	if err != nil {
		return nil, err
	}
	defer done()
	if err := n.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil { // a successor may have taken over
		return nil, err
	}
	ca, err := n.authority(ctx)
	if err != nil {
		return nil, err
	}
	if req.GetFingerprint() == "" { // one that was made earlier may have been stolen with the CA
		if err := identity.DropNextCA(n.cfg.Path("ca")); err != nil {
			return nil, err
		}
	}
	next, err := ca.Successor(n.cfg.Path("ca"))
	if err != nil {
		return nil, err
	}
	reply := &nodepb.RotateReply{Fingerprint: fmt.Sprintf("%x", next.Fingerprint())}
	if req.GetFingerprint() == "" {
		return reply, nil
	}
	if req.GetFingerprint() != reply.GetFingerprint() {
		return nil, fmt.Errorf("the successor is %s, copy that: %w", reply.GetFingerprint(), rpc.ErrInvalid)
	}
	c := &registrypb.RotateCA{Certificate: next.Cert.Raw}
	if c.Signature, err = ca.Sign(registry.SuccessionStatement(n.network.GetOrigin(), c.GetCertificate())); err != nil {
		return nil, err
	}
	if _, err := n.ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_RotateCa{RotateCa: c}}); err != nil {
		return nil, err
	}
	if err := errors.Join(n.followCA(), n.renewOwn(ctx)); err != nil { // an invitation names the CA that this node shows
		return nil, err
	}
	network, err := n.ledger.state().Network()
	reply.Generation = uint64(len(network.GetFormerCaCertificates()))
	return reply, err
}

// RotateCredential gives this node's credential another key.
func (s networkService) RotateCredential(ctx context.Context, _ *nodepb.RotateRequest) (*nodepb.RotateReply, error) {
	if err := s.n.own(ctx); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), caTimeout) // half of it would leave two keys that count
	defer cancel()
	if err := s.n.changeCredential(ctx, true); err != nil {
		s.n.halfway.Add(1)
		return nil, err
	}
	cred := s.n.cred.Load()
	return &nodepb.RotateReply{Generation: cred.Subject.Generation, Fingerprint: fmt.Sprintf("%x", cred.Key())}, nil
}

// callsEnd is how long calls have that began under a credential's key before.
const callsEnd = 2 * time.Second

// changeCredential brings a change of this node's key to its end. If none is under way, it does nothing unless it is to begin one.
func (n *Node) changeCredential(ctx context.Context, begin bool) error {
	n.renewing.Lock()
	defer n.renewing.Unlock()
	dir, next := credentialsDir(n.cfg), identity.Next(nodeCredential)
	if begin = begin || identity.HasKey(dir, next); !begin && n.cred.Load().Subject.Generation == 0 {
		return nil
	}
	if err := errors.Join(identity.Settle(dir, nodeCredential), n.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE)); err != nil {
		return err
	}
	m, err := n.ledger.state().MemberByServerID(n.serverID)
	if err != nil {
		return err
	}
	cred, err := identity.Load(dir, nodeCredential)
	if err != nil {
		return err
	}
	if cred.Subject.Generation <= m.GetCredentialGeneration() {
		if !begin {
			return nil
		}
		cred, err = n.certifyKey(next, func(csr []byte) (issued, error) {
			key, err := identity.RequestKeySHA256(csr)
			if err == nil {
				err = n.registerCredential(ctx, m, key, false)
			}
			if err != nil {
				return nil, err
			}
			return n.askForRenewal(ctx, csr)
		})
		if err == nil {
			err = identity.Promote(dir, nodeCredential)
		}
		if err != nil {
			return err
		}
	} else if err := n.registerCredential(ctx, m, cred.Key(), false); err != nil { // a recovery of the network may have lost that
		return err
	}
	n.cred.Store(cred)
	n.peers.Redial()
	defer n.peers.CloseOld()
	job.Sleep(ctx, callsEnd)
	return n.registerCredential(ctx, m, cred.Key(), true)
}

func (n *Node) registerCredential(ctx context.Context, m *registrypb.Member, key [32]byte, done bool) (err error) {
	c := &registrypb.RotateCredential{
		Code: m.GetCode(), Serial: m.GetSerial(), Generation: m.GetCredentialGeneration() + 1, CredentialSha256: key[:], Done: done,
	}
	if _, c.Signature, err = n.sign(func(origin string) []byte { return registry.CredentialStatement(origin, c) }); err != nil {
		return err
	}
	_, err = n.ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_RotateCredential{RotateCredential: c}})
	return err
}
