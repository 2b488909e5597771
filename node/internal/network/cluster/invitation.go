package cluster

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/x509"
	"errors"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/node/identity"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/network/relay"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// EnrolmentServer takes new centres in. It answers on the node that holds the CA.
type EnrolmentServer struct {
	nodepb.UnimplementedEnrolmentServer
	*Service
}

// Enrol uses a token up. Repeated by the same node key with the same token it gives the same member again: a reply may
// be lost.
func (s EnrolmentServer) Enrol(ctx context.Context, req *nodepb.EnrolRequest) (*nodepb.EnrolReply, error) {
	ca, err := s.CA(ctx)
	if err != nil {
		return nil, err
	}
	if err := s.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return nil, err
	}
	state := s.ledger.State()
	network, err := state.Network()
	if err != nil {
		return nil, err
	}
	hash := sha256.Sum256(req.GetSecret())
	invitation, err := state.Invitation(hash[:])
	if errors.Is(err, registry.ErrNotFound) {
		return nil, fmt.Errorf("token: %w", registry.ErrInvitation)
	}
	if err != nil {
		return nil, err
	}
	if req.GetPrepare() {
		return &nodepb.EnrolReply{Network: network.GetName(), Origin: network.GetOrigin()}, nil
	}
	invite := invitation.GetInvite()
	member := proto.CloneOf(req.GetMember())
	if member == nil || member.GetCode() != invite.GetCode() {
		return nil, fmt.Errorf("the token invites centre %s, centre %q came: %w", invite.GetCode(), member.GetCode(), registry.ErrInvitation)
	}
	if sum, err := identity.RequestKeySHA256(req.GetNodeCsr()); err != nil || string(sum[:]) != string(member.GetCredentialSha256()) {
		return nil, fmt.Errorf("centre %s does not ask for a credential for the key that it announces: %w", member.GetCode(), errors.Join(rpc.ErrInvalid, err))
	}
	if level, needed := registry.LevelOf(member), max(network.GetLevel(), registry.MinLevel); level < needed {
		return nil, fmt.Errorf("centre %s has a build of level %d, the network needs level %d: %w", member.GetCode(), level, needed, registry.ErrUnknownKind)
	}
	recipient, err := identity.ParseRecipient(member.GetSealingRecipient())
	if err == nil {
		_, err = identity.Seal([]byte{0}, recipient) // the centres below it will have to with every record
	}
	if err != nil {
		return nil, fmt.Errorf("sealing key of centre %s: %w: %w", member.GetCode(), rpc.ErrInvalid, err)
	}
	member.Voter = invite.GetVoter() && !member.GetOutgoingOnly()
	member.SealedLogKey = nil
	if member.GetVoter() {
		if member.SealedLogKey, err = s.sealLogKey(member.GetSealingRecipient()); err != nil {
			return nil, err
		}
	}
	enrolled, err := s.enrol(ctx, ca, invitation, hash[:], member)
	if err != nil {
		return nil, err
	}
	reply := &nodepb.EnrolReply{
		Network: network.GetName(), Origin: network.GetOrigin(), Member: enrolled, CaCertificate: ca.DER(), OfficerCertificates: map[string][]byte{},
	}
	if reply.GossipKey, err = LoadGossipKey(s.cfg); err != nil {
		return nil, err
	}
	roles := []identity.Role{identity.Centre}
	if enrolled.GetVoter() {
		roles = append(roles, identity.Voter)
	}
	code, serial := enrolled.GetCode(), enrolled.GetSerial()
	reply.NodeCertificate, err = ca.Issue(req.GetNodeCsr(), identity.Subject{Network: network.GetName(), Code: code, Serial: serial, Roles: roles})
	for _, role := range account.First() {
		if err == nil {
			reply.OfficerCertificates[string(role)], err = ca.Issue(req.GetOfficerCsrs()[string(role)], Officer(network.GetName(), code, serial, role))
		}
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", rpc.ErrInvalid, err)
	}
	if reply.Members, err = s.MembersAsDialled(); err != nil {
		return nil, err
	}
	s.log.Info("centre enrolled", "centre", registry.MemberID(enrolled), "voter", enrolled.GetVoter())
	return reply, nil
}

// InvitationEnded reports whether an invitation is over by this server's clock. A recovery code ends with its declaration, whose age is
// known even where the registry cannot tell it.
func (s *Service) InvitationEnded(x *registrypb.Invitation) bool {
	return s.ledger.State().InvitationEnded(x, s.ledger.Now().UnixMilli()) && !s.isDeclared(x.GetInvite().GetTokenSha256())
}

func (s *Service) enrol(ctx context.Context, ca *identity.CA, invitation *registrypb.Invitation, hash []byte, member *registrypb.Member) (*registrypb.Member, error) {
	if s.InvitationEnded(invitation) {
		return nil, fmt.Errorf("token: %w", registry.ErrInvitationExpired)
	}

	if used := invitation.GetUsedBySerial(); used != 0 {
		before, err := s.ledger.State().MemberByServerID(registry.ServerID(invitation.GetInvite().GetCode(), used))
		if err != nil {
			return nil, err
		}
		if string(before.GetCredentialSha256()) == string(member.GetCredentialSha256()) && registry.Active(before) {
			return before, nil
		}
		return nil, fmt.Errorf("token: %w", registry.ErrInvitationUsed)
	}
	c := &registrypb.EnrolMember{TokenSha256: hash, Member: member}
	var err error
	if c.Signature, err = ca.Sign(registry.EnrolmentStatement(s.network.GetOrigin(), c)); err != nil {
		return nil, err
	}
	outcome, err := s.ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_EnrolMember{EnrolMember: c}})
	if err != nil {
		return nil, err
	}
	return s.ledger.State().MemberByServerID(outcome.GetMember())
}

func (s *Service) sealLogKey(recipient string) ([]byte, error) {
	skeys, err := s.LogKeys()
	if err != nil {
		return nil, err
	}
	r, err := identity.ParseRecipient(recipient)
	if err != nil {
		return nil, fmt.Errorf("sealing key of the new voter: %w: %w", rpc.ErrInvalid, err)
	}
	return identity.Seal([]byte(skeys), r)
}

const (
	defaultInvitation = time.Hour
	longestInvitation = 30 * 24 * time.Hour
)

// CheckValidity refuses a lifetime that no invitation can have. 0 stands for the default.
func CheckValidity(seconds int64) error {
	if seconds < 0 || seconds > int64(longestInvitation/time.Second) {
		return fmt.Errorf("an invitation is valid for 1 second to %s: %w", longestInvitation, rpc.ErrInvalid)
	}
	return nil
}

// invitedDivisions returns the rows that enter the division of an invitation in the table, or why it cannot be invited. It changes nothing.
func (s *Service) invitedDivisions(req *nodepb.InviteRequest) ([]*registrypb.Division, error) {
	return s.ledger.State().DivisionEntry(req.GetCode(), req.GetName(), req.GetParent(), req.GetParentName())
}

// Invite makes a token for one enrolment. With replace the active member of the code is revoked at once. A division that the table lacks is
// entered first.
func (s NetworkServer) Invite(ctx context.Context, req *nodepb.InviteRequest) (*nodepb.InviteReply, error) {
	if _, err := s.invitedDivisions(req); err != nil {
		return nil, err
	}
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	return s.InviteWith(ctx, req, nil)
}

// NewToken returns a token that leads a centre to this node, which shows a credential of ca.
func (s *Service) NewToken(code string, ca *x509.Certificate) (identity.Token, error) {
	addresses := s.invitingAddresses()
	if own, _ := s.members.Member(s.serverID); own.GetOutgoingOnly() { // only a recovery code leads to such a centre
		addresses = []string{relay.AddressOf(s.serverID)}
	}
	return identity.NewToken(s.network.GetNetwork(), code, identity.Fingerprint(ca), addresses...)
}

// InviteWith is [NetworkServer.Invite] with a given token, or with a new one if that is nil.
func (s *Service) InviteWith(ctx context.Context, req *nodepb.InviteRequest, token *identity.Token) (*nodepb.InviteReply, error) {
	if token == nil {
		ca, err := s.CA(ctx)
		if err != nil {
			return nil, err
		}
		fresh, err := s.NewToken(req.GetCode(), ca.Cert)
		if err != nil {
			return nil, err
		}
		token = &fresh
	}

	hash := token.SecretHash()
	reply, err := s.InviteByHash(ctx, req, hash[:])
	if err != nil {
		return nil, err
	}
	reply.Token = token.String()
	return reply, nil
}

// InviteByHash registers an invitation whose token somebody else has. The reply has none.
func (s *Service) InviteByHash(ctx context.Context, req *nodepb.InviteRequest, tokenSHA256 []byte) (*nodepb.InviteReply, error) {
	ca, err := s.CA(ctx)
	if err != nil {
		return nil, err
	}
	if err := s.ledger.AwaitFounded(ctx); err != nil {
		return nil, err
	}
	s.orders.Lock() // what the CA signs names the member that is revoked
	defer s.orders.Unlock()
	if err := s.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return nil, err
	}
	if err := CheckValidity(req.GetValidSeconds()); err != nil {
		return nil, err
	}
	valid := cmp.Or(time.Duration(req.GetValidSeconds())*time.Second, defaultInvitation)
	reply := &nodepb.InviteReply{ExpiresAtMillis: s.ledger.Date().Add(valid).UnixMilli()}
	active, err := s.ledger.State().Member(req.GetCode())
	switch {
	case err == nil && !req.GetReplace():
		return nil, message.New("about.centre", "centre", req.GetCode()).Wrap(registry.ErrActiveMember)
	case err == nil:
		reply.RevokedServerId = registry.MemberID(active)
		if err := s.gone(ctx, active); err != nil {
			return nil, err
		}
	case !errors.Is(err, registry.ErrNotFound):
		return nil, err
	}
	rows, err := s.invitedDivisions(req)
	if err == nil && len(rows) > 0 {
		err = s.changeDivisions(ctx, rows)
	}
	if err != nil {
		return nil, err
	}
	invite := &registrypb.InviteMember{
		TokenSha256: tokenSHA256, Code: req.GetCode(), Voter: req.GetVoter(), ExpiresAtMillis: reply.GetExpiresAtMillis(),
		Replaces: reply.GetRevokedServerId(),
	}
	if invite.Signature, err = ca.Sign(registry.InvitationStatement(s.network.GetOrigin(), invite)); err != nil {
		return nil, err
	}
	if _, err = s.ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_InviteMember{InviteMember: invite}}); err != nil {
		return nil, err
	}
	reply.ExpiresAtMillis = s.ledger.Now().Add(valid).UnixMilli() // people go by the clock
	return reply, nil
}
