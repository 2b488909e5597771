package cluster

import (
	"context"
	"crypto/sha256"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// endsSoon is how long before its end a credential raises an alarm. It has been due for renewal for ten months then.
const endsSoon = 60 * 24 * time.Hour

// NodeCredential is the name of the node's own credential in its data directory.
const NodeCredential = "node"

// CredentialNames are the credentials in this node's data directory, its own first. Officers may have taken theirs along.
func (s *Service) CredentialNames() []string {
	names := []string{NodeCredential}
	for _, a := range s.accounts.List() {
		if !a.Closed && BesideNode(a.Name) && identity.HasKey(datadir.CredentialsDir(s.cfg), a.Name) {
			names = append(names, a.Name)
		}
	}
	return names
}

// RenewDue renews the credentials of whose life two thirds are over at a time, those of a former CA, and those that are not valid yet
// because a wrong clock dated them.
func (s *Service) RenewDue(ctx context.Context, at time.Time) error {
	var failed []error
	for _, name := range s.CredentialNames() {
		cred, err := identity.Load(datadir.CredentialsDir(s.cfg), name)
		switch {
		case err == nil && !s.isDue(cred, at):
		case name == NodeCredential:
			err = s.renewOwn(ctx)
		case err == nil || errors.Is(err, fs.ErrNotExist):
			a, _ := s.accounts.Get(name)
			_, err = s.certifyKey(name, func(csr []byte) (issued, error) { return s.Issue(ctx, csr, name, a.Role) })
		}
		if err != nil {
			failed = append(failed, fmt.Errorf("credential %s: %w", name, err))
		}
	}
	return errors.Join(failed...)
}

// isDue reports whether a credential must be renewed at a time.
func (s *Service) isDue(cred *identity.Credential, at time.Time) bool {
	due := cred.RenewAt()
	if s.ledger.DateInDoubt() { // a new one may be dated ahead, which shuts out all whose clocks are right
		due = cred.NotAfter()
	}

	notYetValid := at.Before(cred.Leaf.NotBefore)
	return !at.Before(due) || notYetValid || !cred.Under(s.trust.CA())
}

// issued is a certificate as the CA gives it.
type issued interface {
	GetCertificate() []byte
	GetCaCertificate() []byte
}

// certifyKey gets a certificate for a key in the data directory, and puts it beside that.
func (s *Service) certifyKey(name string, ask func(csr []byte) (issued, error)) (*identity.Credential, error) {
	csr, err := RequestFor(s.cfg, name)
	if err != nil {
		return nil, err
	}
	reply, err := ask(csr)
	if err != nil {
		return nil, err
	}
	// With it the node could not even ask for another.
	if leaf, err := x509.ParseCertificate(reply.GetCertificate()); err == nil && time.Now().Before(leaf.NotBefore) {
		return nil, message.New("credential.future", "date", leaf.NotBefore.Format(time.DateOnly), "centre", s.CAHolder())
	}
	fresh, err := saveCredential(s.cfg, name, reply.GetCertificate(), reply.GetCaCertificate(), s.trust.CA())
	if err == nil {
		s.log.Info("credential renewed", "credential", name, "until", fresh.NotAfter())
	}
	return fresh, err
}

// renewOwn gets this node a certificate of another term for the key that it has.
func (s *Service) renewOwn(ctx context.Context) error {
	s.renewing.Lock()
	defer s.renewing.Unlock()
	fresh, err := s.certifyKey(NodeCredential, func(csr []byte) (issued, error) { return s.AskForRenewal(ctx, csr) })
	if err == nil {
		s.cred.Store(fresh)
	}
	return err
}

// caTimeout bounds a call to the node with the CA.
const caTimeout = time.Minute

// AskForRenewal has the CA certify this node's key, wherever the CA is.
func (s *Service) AskForRenewal(ctx context.Context, csr []byte) (*nodepb.RenewReply, error) {
	ctx, cancel := context.WithTimeout(ctx, caTimeout)
	defer cancel()
	if _, elsewhere := s.CA(ctx); elsewhere == nil {
		return s.renewCentre(ctx, s.cred.Load().Subject, csr)
	}
	client, err := s.peers.Network(s.CAHolder())
	if err != nil {
		return nil, err
	}
	reply, err := client.Renew(ctx, &nodepb.RenewRequest{Csr: csr})
	return reply, s.fromCA(err)
}

// renewCentre has the CA, which must be here, certify a key that the registry knows for a centre: with a vote, or none, as it says now.
func (s *Service) renewCentre(ctx context.Context, subject identity.Subject, csr []byte) (*nodepb.RenewReply, error) {
	ca, err := s.CA(ctx)
	if err != nil {
		return nil, err
	}
	key, err := identity.RequestKeySHA256(csr)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", rpc.ErrInvalid, err)
	}
	m, err := s.ledger.State().MemberByServerID(subject.ServerID())
	if err == nil && !registry.HasCredential(m, key) { // it may have been announced just now
		if err = s.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err == nil {
			m, err = s.ledger.State().MemberByServerID(subject.ServerID())
		}
	}
	if err != nil {
		return nil, err
	}
	if !registry.HasCredential(m, key) {
		return nil, fmt.Errorf("%s asks for another key than that of its credential: %w", subject, rpc.ErrDenied)
	}
	subject.Roles, subject.Mandate, subject.Generation = []identity.Role{identity.Centre}, uint64(len(m.GetVoteChangedAtMillis())), generationOf(m, key)
	if m.GetVoter() {
		subject.Roles = append(subject.Roles, identity.Voter)
	}
	der, err := ca.Issue(csr, subject)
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
func (s NetworkServer) Renew(ctx context.Context, req *nodepb.RenewRequest) (*nodepb.RenewReply, error) {
	caller := rpc.CallerOf(ctx)
	if caller.Subject.Has(identity.Centre) {
		return s.renewCentre(ctx, caller.Subject, req.GetCsr())
	}
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	if key, err := identity.RequestKeySHA256(req.GetCsr()); err != nil || key != caller.Key {
		return nil, fmt.Errorf("%s asks for another key than that of its credential: %w", caller.Subject, errors.Join(rpc.ErrDenied, err))
	}
	r, err := s.Service.Issue(ctx, req.GetCsr(), caller.Subject.Account, caller.Subject.Roles[0])
	return &nodepb.RenewReply{Certificate: r.GetCertificate(), CaCertificate: r.GetCaCertificate()}, err
}

// Issue has the CA certify a key for a person of this centre.
func (s *Service) Issue(ctx context.Context, csr []byte, account string, role identity.Role) (reply *nodepb.IssueReply, err error) {
	ctx, cancel := context.WithTimeout(ctx, caTimeout)
	defer cancel()
	var client nodepb.NetworkClient
	if ca, elsewhere := s.CA(ctx); elsewhere == nil {
		reply, err = certify(ca, csr, s.AccountSubject(s.serverID, account, role))
	} else if client, err = s.peers.Network(s.CAHolder()); err == nil {
		reply, err = client.Issue(ctx, &nodepb.IssueRequest{Csr: csr, Code: s.cfg.Centre, Account: account, Roles: []string{string(role)}})
		err = s.fromCA(err)
	}
	if err != nil {
		return nil, err
	}
	if cas, err := x509.ParseCertificates(reply.GetCaCertificate()); err == nil && len(cas) > 0 && !s.cred.Load().Under(cas[0]) {
		return reply, s.renewOwn(ctx) // the person will trust no former CA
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
func (s NetworkServer) Issue(ctx context.Context, req *nodepb.IssueRequest) (*nodepb.IssueReply, error) {
	ca, err := s.CA(ctx)
	if err != nil {
		return nil, err
	}
	caller, roles := rpc.CallerOf(ctx).Subject, req.GetRoles()
	if req.GetCode() != caller.Code || len(roles) != 1 || !slices.Contains(append(identity.OfficerRoles(), identity.Registrant), identity.Role(roles[0])) {
		return nil, fmt.Errorf("centre %s may ask for credentials of its own people only: %w", caller.Code, rpc.ErrDenied)
	}
	return certify(ca, req.GetCsr(), s.AccountSubject(caller.ServerID(), req.GetAccount(), identity.Role(roles[0])))
}

// EndingCredentials names the credentials of this centre that will end soon, for they could not be renewed.
func (s *Service) EndingCredentials(at time.Time) []error {
	var out []error
	for _, name := range s.CredentialNames() {
		cred, err := identity.Load(datadir.CredentialsDir(s.cfg), name)
		if err != nil || cred.NotAfter().Sub(at) >= endsSoon {
			continue
		}
		out = append(out, message.New("credential.ending", "credential", name, "date", cred.NotAfter().Format(time.DateOnly), "centre", s.CAHolder()))
	}
	return out
}

// BesideNode reports whether the credential of an account can lie beside the node's own.
func BesideNode(name string) bool {
	return name != NodeCredential && !strings.HasSuffix(name, identity.Next(""))
}
