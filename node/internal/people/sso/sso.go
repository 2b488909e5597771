// Package sso lets the institution's OpenID Connect provider stand in for an officer's password. Roles and the second factor stay the node's.
package sso

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

// flowLife is how long a sign-in may take, from leaving the console to the second factor.
const flowLife = 10 * time.Minute

// Server implements [nodepb.SingleSignOnServer]. A sign-in takes memory only once the provider has vouched for somebody: its state, nonce and
// PKCE verifier derive from the flow, a secret that the browser keeps.
type Server struct {
	nodepb.UnimplementedSingleSignOnServer
	cfg      config.Config
	accounts *account.Store
	log      *slog.Logger
	key      []byte // of this run, so that a restart ends all flows
	attempts *call.Limiter

	mu      sync.Mutex        // guards tickets, for an instant
	tickets map[string]ticket // kept until their flows end, so that a response counts once
}

type ticket struct {
	who   account.External // zero once it is used
	from  netip.Prefix
	until time.Time
}

// New returns the server. It does not ask the provider, which may be down.
func New(cfg config.Config, accounts *account.Store, log *slog.Logger) *Server {
	return &Server{cfg: cfg, accounts: accounts, log: log, key: []byte(rand.Text()), attempts: call.NewLimiter(60, 1./5), tickets: map[string]ticket{}}
}

func (s *Server) derive(purpose, flow string) string {
	mac := hmac.New(sha256.New, s.key)
	fmt.Fprintln(mac, purpose, flow)
	return base64.RawURLEncoding.EncodeToString(mac.Sum(nil))
}

func hostOf(ctx context.Context) netip.Prefix {
	return identity.Host(identity.Address(rpc.AddressOf(ctx)))
}

// Provider implements [nodepb.SingleSignOnServer].
func (s *Server) Provider(context.Context, *nodepb.ProviderRequest) (*nodepb.ProviderReply, error) {
	return &nodepb.ProviderReply{Issuer: s.cfg.OIDC.Issuer}, nil
}

func (s *Server) connect(ctx context.Context) (*provider, error) {
	if s.cfg.OIDC.Issuer == "" {
		return nil, message.New("sso.off").Wrap(rpc.ErrState)
	}
	if s.attempts.Ask(hostOf(ctx).String(), time.Now()) != nil {
		return nil, account.ErrThrottled
	}
	p, err := discover(ctx, s.cfg)
	if err != nil { // the caller is a stranger, so the cause goes to the log
		s.log.Warn("the identity provider cannot be used", "err", fmt.Sprintf("%.500v", err))
		return nil, message.New("sso.away").Wrap(rpc.ErrState)
	}
	return p, nil
}

// Begin implements [nodepb.SingleSignOnServer].
func (s *Server) Begin(ctx context.Context, _ *nodepb.ProviderRequest) (*nodepb.BeginSignOnReply, error) {
	p, err := s.connect(ctx)
	if err != nil {
		return nil, err
	}
	flow := fmt.Sprintf("%d.%s", time.Now().Add(flowLife).Unix(), rand.Text())
	url := p.oauth.AuthCodeURL(s.derive("state", flow), oidc.Nonce(s.derive("nonce", flow)), oauth2.S256ChallengeOption(s.derive("verifier", flow)))
	return &nodepb.BeginSignOnReply{Url: url, Flow: flow}, nil
}

// Finish implements [nodepb.SingleSignOnServer].
func (s *Server) Finish(ctx context.Context, req *nodepb.FinishSignOnRequest) (*nodepb.FinishSignOnReply, error) {
	flow := req.GetFlow()
	end, _, _ := strings.Cut(flow, ".")
	seconds, _ := strconv.ParseInt(end, 10, 64)
	t := ticket{from: hostOf(ctx), until: time.Unix(seconds, 0)}
	if !hmac.Equal([]byte(req.GetState()), []byte(s.derive("state", flow))) || req.GetIssuer() != "" && req.GetIssuer() != s.cfg.OIDC.Issuer {
		return nil, account.ErrSignIn
	}
	p, err := s.connect(ctx)
	if err != nil {
		return nil, err
	}
	if t.who, err = p.redeem(ctx, req.GetCode(), s.derive("verifier", flow), s.derive("nonce", flow)); err != nil {
		s.log.Warn("a response of the identity provider is refused", "err", fmt.Sprintf("%.500v", err))
		return nil, account.ErrSignIn
	}
	reply := &nodepb.FinishSignOnReply{Subject: t.who.Subject, Account: s.accounts.Linked(t.who)}
	if reply.GetAccount() == "" {
		return reply, nil
	}
	if reply.Ticket = s.derive("ticket", flow); !s.issue(reply.GetTicket(), t, time.Now()) {
		return nil, account.ErrSignIn
	}
	return reply, nil
}

// issue reports false for a flow that has ended, or has had its ticket.
func (s *Server) issue(secret string, t ticket, now time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.tickets, func(_ string, t ticket) bool { return now.After(t.until) })
	if _, replayed := s.tickets[secret]; replayed || now.After(t.until) {
		return false
	}
	s.tickets[secret] = t
	return true
}

// swap replaces whom a ticket stands for, and returns what it was.
func (s *Server) swap(secret string, who account.External) ticket {
	s.mu.Lock()
	defer s.mu.Unlock()
	t, ok := s.tickets[secret]
	if ok {
		s.tickets[secret] = ticket{who, t.from, t.until}
	}
	return t
}

// SignIn is [account.Store.SignIn], in which a ticket stands in for the password if there is one. A ticket gives one session.
func (s *Server) SignIn(ticket string, a account.Attempt, now time.Time) (string, account.Session, error) {
	if ticket == "" {
		return s.accounts.SignIn(a, now)
	}
	t := s.swap(ticket, account.External{})
	if a.External = t.who; t.who.Subject == "" || now.After(t.until) || t.from != identity.Host(a.From) {
		return "", account.Session{}, account.ErrSignIn
	}
	secret, session, err := s.accounts.SignIn(a, now)
	if err != nil { // a mistyped code, which counts towards the account's lock
		s.swap(ticket, t.who)
	}
	return secret, session, err
}
