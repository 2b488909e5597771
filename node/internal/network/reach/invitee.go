package reach

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/host/forwarded"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// An invited centre has no credential yet. It answers this greeting with a nonce, which shows that the address leads to it.
const (
	greeting   = "dengbei call-back 1\n"
	nonceBytes = 26
)

// InviteeError says which connection keeps an invited centre out.
type InviteeError struct {
	Incoming bool // to the invited centre
	Address  string
	cause    error

	// MayBeOutgoingOnly says that the centre reaches every voter that is up, and that the network would relay for it.
	MayBeOutgoingOnly bool
}

// Error implements error.
func (e *InviteeError) Error() string { return e.cause.Error() + "; the invitation is still valid" }

// Unwrap returns the cause.
func (e *InviteeError) Unwrap() error { return e.cause }

// CheckInvitee tests both directions between an invited centre and the one that invites at an address, and then with each other voter that
// is up.
func CheckInvitee(ctx context.Context, cfg config.Config, token identity.Token, inviter string) error {
	l, err := forwarded.Listen(cfg, "peer", cfg.Peer.Listen, slog.Default())
	if err != nil {
		return fmt.Errorf("wait for the network's call-back: %w", err)
	}
	defer l.Close()
	i := invitee{cfg, token, rand.Text()[:nonceBytes]}
	go i.answer(l)
	voters, err := i.check(ctx, &nodepb.Connection{Address: inviter})
	if isFinal(err) {
		return err
	}

	failures := append(each(voters, func(voter *nodepb.Connection) error {
		_, err := i.check(ctx, voter)
		return err
	}), err)
	if final := slices.IndexFunc(failures, isFinal); final >= 0 {
		return failures[final]
	}
	return cmp.Or(failures...)
}

// isFinal reports whether a failure keeps out a centre of either kind.
func isFinal(err error) bool {
	failed, ok := errors.AsType[*InviteeError](err)
	return err != nil && (!ok || !failed.MayBeOutgoingOnly)
}

type invitee struct {
	cfg   config.Config
	token identity.Token
	nonce string
}

func (i invitee) answer(l net.Listener) {
	for {
		c, err := l.Accept()
		if err != nil {
			return
		}
		go func() {
			defer c.Close()
			if c.SetDeadline(time.Now().Add(dialTimeout)) == nil && expect(c, greeting) == nil {
				_, _ = io.WriteString(c, i.nonce) // the caller reports a failure
			}
		}()
	}
}

func expect(r io.Reader, want string) error {
	got := make([]byte, len(want))
	if _, err := io.ReadFull(r, got); err != nil || string(got) != want {
		return errors.New("unexpected answer")
	}
	return nil
}

// check tests both directions with a member. The inviter, whose server ID is not known, also lists the voters.
func (i invitee) check(ctx context.Context, member *nodepb.Connection) (voters []*nodepb.Connection, _ error) {
	address, isInviter := member.GetAddress(), member.GetServerId() == ""
	if member.Result = dial(ctx, openerOf(i.cfg), address, func(net.Conn) error { return nil }); !connected(member) {
		cause := fmt.Errorf("outgoing: this machine cannot connect to the network at %s (TCP): %w", address, rpc.ConnectionCause(member))
		return nil, &InviteeError{Address: address, cause: &rpc.Error{Code: codes.Unavailable, Message: cause.Error()}}
	}
	client, err := rpc.DialEnrolment(address, i.cfg.ProxyURL(), identity.EnrolTLS(i.token, nil, identity.ProtoGRPC))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	hash, own := i.token.SecretHash(), i.cfg.Peer.Advertise
	reply, err := client.Reachability.CallBack(ctx, &nodepb.CallBackRequest{TokenSha256: hash[:], PeerAddress: own, Nonce: i.nonce, ListVoters: isInviter})
	switch {
	case rpc.Reason(err) == "INVITATION_USED": // a lost reply is asked for again
		return nil, nil
	case err != nil && (isInviter || rpc.Reason(err) == ""): // a voter may be behind
		return nil, err
	}
	if cause := rpc.ConnectionCause(reply.GetConnection()); cause != nil {
		cause = fmt.Errorf("incoming: the centre at %s cannot connect to this machine at %s (TCP): %w", address, own, cause)
		return reply.GetVoters(), &InviteeError{Incoming: true, Address: own, cause: cause, MayBeOutgoingOnly: reply.GetMayBeOutgoingOnly()}
	}
	return reply.GetVoters(), nil
}

// CallBack implements [nodepb.ReachabilityServer]. It gets only the token's hash, with which no voter could enrol.
func (s Server) CallBack(ctx context.Context, req *nodepb.CallBackRequest) (*nodepb.CallBackReply, error) {
	if err := s.checkInvitation(ctx, req.GetTokenSha256()); err != nil {
		return nil, fmt.Errorf("token: %w", err)
	}
	if len(req.GetNonce()) != nonceBytes {
		return nil, fmt.Errorf("want a nonce of %d bytes: %w", nonceBytes, rpc.ErrInvalid)
	}
	found := &nodepb.Connection{Address: req.GetPeerAddress()}
	found.Result = callBack(ctx, s.c.Node, found.GetAddress(), func(c net.Conn) error {
		if _, err := io.WriteString(c, greeting); err != nil {
			return err
		}
		return expect(c, req.GetNonce())
	})
	reply := &nodepb.CallBackReply{Connection: found}
	isMistake := found.GetResult() == nodepb.Connection_UNUSABLE // such as 127.0.0.1, which browsers could not use either
	reply.MayBeOutgoingOnly = !isMistake && s.mayRelayFor(req.GetTokenSha256())

	goesOn := connected(found) || reply.GetMayBeOutgoingOnly()
	if goesOn && req.GetListVoters() && s.c.HasQuorum() { // without one, no other voter could check the token
		reply.Voters = s.testableVoters(ctx)
	}
	return reply, nil
}

// mayRelayFor reports whether the centre of an invitation may join although it accepts no connection.
func (s *Service) mayRelayFor(tokenSHA256 []byte) bool {
	state := s.c.Ledger.State()
	invitation, err := state.Invitation(tokenSHA256)
	members, unread := state.AllMembers()
	if err != nil || unread != nil {
		return false
	}

	// The form offers a small network's third centre a vote, whoever that is. A new county goes without; any other voter is counted on.
	code := invitation.GetInvite().GetCode()
	isNew := !slices.ContainsFunc(members, func(m *registrypb.Member) bool { return m.GetCode() == code })
	isNewCounty := isNew && !strings.HasSuffix(code, "00")
	return !invitation.GetInvite().GetVoter() || isNewCounty
}

// testableVoters returns the other voters that answer with a credential of the present CA. A token names only that CA, so the invited centre
// would take a voter that has not renewed its credential yet for an impostor.
func (s *Service) testableVoters(ctx context.Context) []*nodepb.Connection {
	all := each(s.otherVoters(), func(m *registrypb.Member) *nodepb.Connection {
		found := &nodepb.Connection{ServerId: registry.MemberID(m), Address: s.addressOf(m)}
		found.Result = dial(ctx, openerOf(s.c.Node), found.GetAddress(), func(c net.Conn) error {
			conn := tls.Client(c, identity.ClientTLS(s.c.Credential, s.c.Trust, identity.ExpectServer(found.GetServerId()), identity.ProtoGRPC))
			if err := conn.Handshake(); err != nil {
				return err
			}
			return conn.ConnectionState().PeerCertificates[0].CheckSignatureFrom(s.c.Trust.CA())
		})
		return found
	})
	return slices.DeleteFunc(all, func(c *nodepb.Connection) bool { return !connected(c) })
}

func (s *Service) checkInvitation(ctx context.Context, hash []byte) error {
	if s.c.IsRecoveryCode != nil && s.c.IsRecoveryCode(hash) {
		return nil
	}
	if err := s.c.Ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return err
	}
	switch invitation, err := s.c.Ledger.State().Invitation(hash); {
	case errors.Is(err, registry.ErrNotFound):
		return registry.ErrInvitation
	case err != nil:
		return err
	case invitation.GetUsedBySerial() != 0:
		return registry.ErrInvitationUsed
	case s.c.InvitationEnded(invitation):
		return registry.ErrInvitationExpired
	}
	return nil
}
