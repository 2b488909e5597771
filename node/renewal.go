package node

import (
	"context"
	"crypto/sha256"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// endsSoon is how long before its end a credential raises an alarm. It has been due for renewal for ten months then.
const endsSoon = 60 * 24 * time.Hour

// nodeCredential is the name of the node's own credential in its data directory.
const nodeCredential = "node"

// credentialNames are the credentials in this node's data directory, its own first. Officers may have taken theirs along.
func (n *Node) credentialNames() []string {
	names := []string{nodeCredential}
	for _, a := range n.accounts.List() {
		if !a.Closed && besideNode(a.Name) && identity.HasKey(credentialsDir(n.cfg), a.Name) {
			names = append(names, a.Name)
		}
	}
	return names
}

// renewDue renews the credentials of whose life two thirds are over at a time, and those of a former CA.
func (n *Node) renewDue(ctx context.Context, at time.Time) error {
	var failed []error
	for _, name := range n.credentialNames() {
		cred, err := identity.Load(credentialsDir(n.cfg), name)
		switch {
		case err == nil && at.Before(cred.RenewAt()) && cred.Under(n.trust.CA()):
		case name == nodeCredential:
			err = n.renewOwn(ctx)
		case err == nil || errors.Is(err, fs.ErrNotExist):
			a, _ := n.accounts.Get(name)
			_, err = n.certifyKey(name, func(csr []byte) (issued, error) { return n.issue(ctx, csr, name, a.Role) })
		}
		if err != nil {
			failed = append(failed, fmt.Errorf("credential %s: %w", name, err))
		}
	}
	return errors.Join(failed...)
}

// issued is a certificate as the CA gives it.
type issued interface {
	GetCertificate() []byte
	GetCaCertificate() []byte
}

// certifyKey gets a certificate for a key in the data directory, and puts it beside that.
func (n *Node) certifyKey(name string, ask func(csr []byte) (issued, error)) (*identity.Credential, error) {
	csr, err := requestFor(n.cfg, name)
	if err != nil {
		return nil, err
	}
	reply, err := ask(csr)
	if err != nil {
		return nil, err
	}
	fresh, err := saveCredential(n.cfg, name, reply.GetCertificate(), reply.GetCaCertificate(), n.trust.CA())
	if err == nil {
		n.log.Info("credential renewed", "credential", name, "until", fresh.NotAfter())
	}
	return fresh, err
}

// renewOwn gets this node a certificate of another term for the key that it has.
func (n *Node) renewOwn(ctx context.Context) error {
	n.renewing.Lock()
	defer n.renewing.Unlock()
	fresh, err := n.certifyKey(nodeCredential, func(csr []byte) (issued, error) { return n.askForRenewal(ctx, csr) })
	if err == nil {
		n.cred.Store(fresh)
	}
	return err
}

// caTimeout bounds a call to the node with the CA.
const caTimeout = time.Minute

func (n *Node) askForRenewal(ctx context.Context, csr []byte) (*nodepb.RenewReply, error) {
	ctx, cancel := context.WithTimeout(ctx, caTimeout)
	defer cancel()
	if _, elsewhere := n.authority(ctx); elsewhere == nil {
		return n.renewCentre(ctx, n.cred.Load().Subject, csr)
	}
	client, err := n.peers.Network(n.caHolder())
	if err != nil {
		return nil, err
	}
	return client.Renew(ctx, &nodepb.RenewRequest{Csr: csr})
}

// renewCentre has the CA, which must be here, certify a key that the registry knows for a centre: with a vote, or none, as it says now.
func (n *Node) renewCentre(ctx context.Context, s identity.Subject, csr []byte) (*nodepb.RenewReply, error) {
	ca, err := n.authority(ctx)
	if err != nil {
		return nil, err
	}
	key, err := identity.RequestKeySHA256(csr)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", rpc.ErrInvalid, err)
	}
	m, err := n.ledger.state().MemberByServerID(s.ServerID())
	if err == nil && !registry.HasCredential(m, key) { // it may have been announced just now
		if err = n.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err == nil {
			m, err = n.ledger.state().MemberByServerID(s.ServerID())
		}
	}
	if err != nil {
		return nil, err
	}
	if !registry.HasCredential(m, key) {
		return nil, fmt.Errorf("%s asks for another key than that of its credential: %w", s, rpc.ErrDenied)
	}
	s.Roles, s.Mandate, s.Generation = []identity.Role{identity.Centre}, uint64(len(m.GetVoteChangedAtMillis())), generationOf(m, key)
	if m.GetVoter() {
		s.Roles = append(s.Roles, identity.Voter)
	}
	der, err := ca.Issue(csr, s)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", rpc.ErrInvalid, err)
	}
	return &nodepb.RenewReply{Certificate: der, CaCertificate: ca.DER()}, nil
}

// generationOf counts one of the two keys that a member may have.
func generationOf(m *registrypb.Member, key [sha256.Size]byte) uint64 {
	if string(m.GetCredentialSha256()) == string(key[:]) {
		return m.GetCredentialGeneration()
	}
	return m.GetCredentialGeneration() + 1
}

// Renew gives a node or an officer another term for the key that they have. Whether a unit goes on is for its authority to say.
func (s networkService) Renew(ctx context.Context, req *nodepb.RenewRequest) (*nodepb.RenewReply, error) {
	caller := rpc.CallerOf(ctx)
	if caller.Subject.Has(identity.Centre) {
		return s.n.renewCentre(ctx, caller.Subject, req.GetCsr())
	}
	if err := s.n.own(ctx); err != nil {
		return nil, err
	}
	if key, err := identity.RequestKeySHA256(req.GetCsr()); err != nil || key != caller.Key {
		return nil, fmt.Errorf("%s asks for another key than that of its credential: %w", caller.Subject, errors.Join(rpc.ErrDenied, err))
	}
	r, err := s.n.issue(ctx, req.GetCsr(), caller.Subject.Account, caller.Subject.Roles[0])
	return &nodepb.RenewReply{Certificate: r.GetCertificate(), CaCertificate: r.GetCaCertificate()}, err
}

// issue has the CA certify a key for a person of this centre.
func (n *Node) issue(ctx context.Context, csr []byte, account string, role identity.Role) (reply *nodepb.IssueReply, err error) {
	ctx, cancel := context.WithTimeout(ctx, caTimeout)
	defer cancel()
	var client nodepb.NetworkClient
	if ca, elsewhere := n.authority(ctx); elsewhere == nil {
		reply, err = certify(ca, csr, n.accountSubject(n.serverID, account, role))
	} else if client, err = n.peers.Network(n.caHolder()); err == nil {
		reply, err = client.Issue(ctx, &nodepb.IssueRequest{Csr: csr, Code: n.cfg.Centre, Account: account, Roles: []string{string(role)}})
	}
	if err != nil {
		return nil, err
	}
	if cas, err := x509.ParseCertificates(reply.GetCaCertificate()); err == nil && len(cas) > 0 && !n.cred.Load().Under(cas[0]) {
		return reply, n.renewOwn(ctx) // the person will trust no former CA
	}
	return reply, nil
}

func certify(ca *identity.CA, csr []byte, s identity.Subject) (*nodepb.IssueReply, error) {
	der, err := ca.Issue(csr, s)
	if err != nil {
		return nil, fmt.Errorf("account %q: %w: %w", s.Account, rpc.ErrInvalid, err)
	}
	return &nodepb.IssueReply{Certificate: der, CaCertificate: ca.DER()}, nil
}

// Issue certifies a key for a person of the calling centre. That alone opens nothing: an officer's key has to be that of an account at his
// centre, a registrant's has to be registered.
func (s networkService) Issue(ctx context.Context, req *nodepb.IssueRequest) (*nodepb.IssueReply, error) {
	ca, err := s.n.authority(ctx)
	if err != nil {
		return nil, err
	}
	caller, roles := rpc.CallerOf(ctx).Subject, req.GetRoles()
	if req.GetCode() != caller.Code || len(roles) != 1 || !slices.Contains(append(identity.OfficerRoles(), identity.Registrant), identity.Role(roles[0])) {
		return nil, fmt.Errorf("centre %s may ask for credentials of its own people only: %w", caller.Code, rpc.ErrDenied)
	}
	return certify(ca, req.GetCsr(), s.n.accountSubject(caller.ServerID(), req.GetAccount(), identity.Role(roles[0])))
}

// endingCredentials names the credentials of this centre that will end soon, for they could not be renewed.
func (n *Node) endingCredentials(at time.Time) []string {
	var out []string
	for _, name := range n.credentialNames() {
		cred, err := identity.Load(credentialsDir(n.cfg), name)
		if err != nil || cred.NotAfter().Sub(at) >= endsSoon {
			continue
		}
		out = append(out, fmt.Sprintf("credential %s ends on %s and could not be renewed: see that %s, which has the network's CA, runs and can be reached",
			name, cred.NotAfter().Format(time.DateOnly), n.caHolder()))
	}
	return out
}
