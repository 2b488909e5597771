package node

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/node/identity"
	"dengbei/node/internal/admin/setup"
	"dengbei/node/internal/holdings/inspection"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/host/weburl"
	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
	"dengbei/node/officer/account"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

// accountsService is about this centre's officers.
type accountsService struct {
	nodepb.UnimplementedAccountsServer
	n *Node
}

// SignIn begins a session.
func (s accountsService) SignIn(ctx context.Context, req *nodepb.SignInRequest) (*nodepb.NewSession, error) {
	caller := rpc.CallerOf(ctx)
	secret, session, err := s.n.services.SingleSignOn.SignIn(req.GetTicket(), account.Attempt{
		Account: cmp.Or(req.GetAccount(), caller.Subject.Account), Password: req.GetPassword(), NewPassword: req.GetNewPassword(),
		Key: keyOf(caller), Code: req.GetCode(), From: identity.Address(rpc.AddressOf(ctx)),
	}, time.Now())
	if err != nil {
		return nil, err
	}
	if err := os.Remove(account.OneTimeFile(datadir.CredentialsDir(s.n.cfg), session.Account)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.n.log.Warn("the file of a one-time password that was used stays", "err", err)
	}
	return s.newSession(secret, session), nil
}

func (s accountsService) newSession(secret string, x account.Session) *nodepb.NewSession {
	return &nodepb.NewSession{Secret: secret, Session: sessionView(x), CaCertificate: s.n.cred.Load().CA.Raw}
}

func sessionView(x account.Session) *nodepb.Session {
	v := &nodepb.Session{Id: x.ID, Account: x.Account, BeganAtMillis: call.MillisOf(x.Began), SeenAtMillis: call.MillisOf(x.Seen), UntilMillis: call.MillisOf(x.Until)}
	if x.From.IsValid() {
		v.Address = x.From.String()
	}
	if t := x.Token; t != nil {
		v.Token, v.Methods = t.Name, t.Methods
		for _, p := range t.Networks {
			v.Networks = append(v.Networks, p.String())
		}
	}
	return v
}

// Me says who the caller is.
func (s accountsService) Me(ctx context.Context, req *nodepb.MeRequest) (me *nodepb.MeReply, err error) {
	p := rpc.CallerOf(ctx)
	me = &nodepb.MeReply{
		Account: p.Subject.Account, Role: string(p.Subject.Roles[0]), Code: p.Subject.Code, Serial: p.Subject.Serial,
		Limits: rpc.LimitsMessage(p.Limits), Session: p.Session, Visitor: p.Subject.Code != s.n.cfg.Centre,
		Names: s.n.namesFor(p.Subject, req.GetNameOf()), AuthorityName: s.n.cfg.Current().AuthorityName, Roles: access.Names(p.Subject.Roles),
	}
	if p.Subject.Officer() && !me.GetVisitor() {
		me.Staffing = string(s.n.accounts.Staffing())
		if a, _ := s.n.accounts.Get(p.Subject.Account); a.Closed {
			me.Replaced = true
			maps.DeleteFunc(me.Names, func(id, _ string) bool { return !strings.HasSuffix(id, "@"+s.n.cfg.Centre) })
			return me, nil
		}
	}
	if me.FormerNames, err = s.n.formerNamesFor(p.Subject, req.GetNameOf()); err != nil {
		return nil, err
	}
	me.Duties = s.n.services.Superior.Duties(p)
	if req.GetWithOfficers() && p.Subject.Officer() && !me.GetVisitor() {
		me.Officers = s.n.officerChoices()
	}
	if me.Units, err = s.n.unitChoices(p.Subject, req.GetUnitsOf()); err != nil {
		return nil, err
	}
	if req.GetWithFeatures() && !me.GetVisitor() {
		me.Features = s.n.services.Features.Used(ctx, time.Now())
	}
	if req.GetWithColumns() {
		me.Columns, err = inspection.Columns(s.n.cfg.Inspection, call.RegistrantOf(p.Subject))
	}
	return me, err
}

// whose returns the account of the caller, or nothing if he has a role that is about all.
func whose(ctx context.Context, all ...identity.Role) string {
	if s := rpc.CallerOf(ctx).Subject; !slices.ContainsFunc(all, s.Has) {
		return s.Account
	}
	return ""
}

// Sessions lists sessions and API tokens.
func (s accountsService) Sessions(ctx context.Context, _ *nodepb.SessionsRequest) (*nodepb.SessionsReply, error) {
	if err := call.RequireOwnCentre(ctx, s.n.cfg.Centre); err != nil {
		return nil, err
	}
	reply := &nodepb.SessionsReply{}
	for _, x := range s.n.accounts.Sessions(whose(ctx, identity.Security, identity.Auditor), time.Now()) {
		reply.Sessions = append(reply.Sessions, sessionView(x))
	}
	return reply, nil
}

// Revoke ends a session or API token.
func (s accountsService) Revoke(ctx context.Context, req *nodepb.RevokeRequest) (*nodepb.RevokeReply, error) {
	if err := call.RequireOwnCentre(ctx, s.n.cfg.Centre); err != nil {
		return nil, err
	}
	return &nodepb.RevokeReply{}, s.n.accounts.Revoke(whose(ctx, identity.Security), cmp.Or(req.GetId(), rpc.CallerOf(ctx).Session))
}

// AddToken makes an API token for methods that the caller may call.
func (s accountsService) AddToken(ctx context.Context, req *nodepb.AddTokenRequest) (*nodepb.NewSession, error) {
	if err := call.RequireOwnCentre(ctx, s.n.cfg.Centre); err != nil {
		return nil, err
	}
	caller := rpc.CallerOf(ctx).Subject
	t := account.Token{Name: req.GetName(), Methods: slices.Compact(slices.Sorted(slices.Values(req.GetMethods())))}
	for _, m := range t.Methods {
		if full := access.Full(m); !access.Allowed(full, caller.Roles) || !access.Of(full).Has(access.Token) {
			return nil, fmt.Errorf("%s can make no API token for %.64q, see `dengbei account rights`: %w", caller, m, rpc.ErrDenied)
		}
	}
	for _, text := range req.GetNetworks() {
		p, err := netip.ParsePrefix(text)
		if err != nil {
			return nil, fmt.Errorf("address range %.64q: want one as 192.0.2.0/24: %w", text, rpc.ErrInvalid)
		}
		t.Networks = append(t.Networks, p.Masked())
	}
	secret, session, err := s.n.accounts.AddToken(caller.Account, t, call.Seconds(req.GetValidSeconds()), time.Now())
	if err != nil {
		return nil, err
	}
	return s.newSession(secret, session), nil
}

func (s accountsService) view(a account.Account) *nodepb.Account {
	v := &nodepb.Account{
		Name: a.Name, Role: string(a.Role), Limits: rpc.LimitsMessage(a.Limits), Key: a.Key, State: "active", FullName: a.FullName,
		AddedAtMillis: call.MillisOf(a.Added), SignedInAtMillis: call.MillisOf(a.SignedIn), Issuer: a.External.Issuer, Subject: a.External.Subject,
		Roles: access.Names(a.Roles()), SeenAtMillis: call.MillisOf(s.n.accounts.LastUse(a.Name)),
	}
	if a.Enrolled() {
		v.PasswordUntilMillis = a.PasswordSince.Add(s.n.cfg.Accounts.PasswordAge).UnixMilli()
	}
	switch {
	case a.Closed:
		v.State = "closed"
	case a.Suspended:
		v.State = "suspended"
	case time.Now().Before(a.LockedUntil):
		v.State = "locked"
	case v.GetPasswordUntilMillis() == 0:
		v.State = "new"
	case !a.InUse(time.Now()):
		v.State = "unused"
	}
	return v
}

// List shows all accounts.
func (s accountsService) List(ctx context.Context, _ *nodepb.ListAccountsRequest) (*nodepb.ListAccountsReply, error) {
	if err := call.RequireOwnCentre(ctx, s.n.cfg.Centre); err != nil {
		return nil, err
	}
	reply := &nodepb.ListAccountsReply{}
	for _, a := range s.n.accounts.List() {
		reply.Accounts = append(reply.Accounts, s.view(a))
	}
	return reply, nil
}

// Preconditions returns the checks of the methods that need two officers.
func (s accountsService) Preconditions() call.Checks {
	return call.Checks{
		nodepb.Accounts_Add_FullMethodName: call.CheckOf(func(ctx context.Context, req *nodepb.AddAccountRequest) error {
			_, err := s.n.assignmentOf(ctx, req)
			return err
		}),
		nodepb.Accounts_Reset_FullMethodName: call.CheckOf(func(ctx context.Context, req *nodepb.AccountRequest) error {
			if err := notOwnAccount(ctx, req.GetAccount()); err != nil {
				return err
			}
			return s.n.resettable(req.GetAccount())
		}),
		nodepb.AccountRescue_Link_FullMethodName: call.CheckOf(func(ctx context.Context, req *nodepb.AccountRequest) error {
			_, err := s.n.accounts.Rescuable(req.GetAccount())
			return cmp.Or(notOwnAccount(ctx, req.GetAccount()), err)
		}),
		nodepb.Accounts_Close_FullMethodName: call.CheckOf(func(ctx context.Context, req *nodepb.AccountRequest) error {
			if err := notOwnAccount(ctx, req.GetAccount()); err != nil {
				return err
			}
			if a, _ := s.n.accounts.Get(req.GetAccount()); a.Closed && a.UndoUntil.IsZero() { // else closing it is not final yet
				return &rpc.Stored{Reply: s.view(a)}
			}
			return s.n.services.Staffing.CheckClose(req.GetAccount())
		}),
		nodepb.Accounts_Limit_FullMethodName: call.CheckOf(func(ctx context.Context, req *nodepb.LimitRequest) error {
			if err := notOwnAccount(ctx, req.GetAccount()); err != nil {
				return err
			}
			if err := s.n.limit(req, func(string, identity.Limits) error { return nil }); err != nil {
				return err
			}
			a, _ := s.n.accounts.Get(req.GetAccount())
			if now := s.view(a); proto.Equal(cmp.Or(now.GetLimits(), &nodepb.Limits{}), cmp.Or(req.GetLimits(), &nodepb.Limits{})) {
				return &rpc.Stored{Reply: now}
			}
			return nil
		}),
	}
}

// assignmentOf returns what a request asks for, unless that cannot be.
func (n *Node) assignmentOf(ctx context.Context, req *nodepb.AddAccountRequest) (account.Assignment, error) {
	a := account.Assignment{Name: req.GetAccount(), Role: identity.Role(req.GetRole()), Replace: req.GetReplace(), FullName: req.GetFullName()}
	if req.GetLink() && len(req.GetCsr()) > 0 {
		return a, fmt.Errorf("an account has a credential or an enrolment link, not both: %w", rpc.ErrInvalid)
	}
	if len(req.GetCsr()) > 0 {
		key, err := identity.RequestKeySHA256(req.GetCsr())
		if err != nil {
			return a, fmt.Errorf("%w: %w", rpc.ErrInvalid, err)
		}
		a.Key = hex.EncodeToString(key[:])
	}
	if n.accounts.Staffing() == account.Small { // where the same person could call Reset too: this only gets the caller a credential
		own, _ := n.accounts.Get(rpc.CallerOf(ctx).Subject.Account)
		if a.Further = own.Further; a.Name != own.Name || a.Role != own.Role || a.Key == "" || a.FullName != "" {
			return a, message.New("staffing.use_invite").Wrap(account.ErrRule)
		}
	}
	if err := n.accounts.Assignable(a); err != nil {
		return a, err
	}
	return a, n.services.Staffing.CheckName(a.Name)
}

// resettable refuses a one-time password in a small archive, where whoever gets it may have the second factor too.
func (n *Node) resettable(name string) error {
	if n.accounts.Staffing() == account.Small {
		return message.New("staffing.use_lost").Wrap(account.ErrRule)
	}
	return n.accounts.CheckOpen(name)
}

// limit calls save unless the limits are refused.
func (n *Node) limit(req *nodepb.LimitRequest, save func(string, identity.Limits) error) error {
	name, limits := req.GetAccount(), rpc.LimitsOf(req.GetLimits())
	if err := n.accounts.CheckLimits(name, limits); err != nil {
		return err
	}
	return n.services.Staffing.KeepTwo(name, func(a *account.Account) { a.Limits = limits }, func() error { return save(name, limits) })
}

// Add gives an account its role and its second factor.
func (s accountsService) Add(ctx context.Context, req *nodepb.AddAccountRequest) (*nodepb.AddAccountReply, error) {
	if err := call.RequireOwnCentre(ctx, s.n.cfg.Centre); err != nil {
		return nil, err
	}
	a, err := s.n.assignmentOf(ctx, req)
	if err != nil {
		return nil, err
	}
	if req.GetLink() {
		return s.n.assignByLink(a)
	}
	reply := &nodepb.AddAccountReply{CaCertificate: s.n.cred.Load().CA.Raw}
	if a.Key != "" {
		issued, err := s.n.services.Cluster.Issue(ctx, req.GetCsr(), a.Name, a.Role)
		if err != nil {
			return nil, err
		}
		reply.Certificate, reply.CaCertificate = issued.GetCertificate(), issued.GetCaCertificate()
	}
	reply.CodeSeed, err = s.n.accounts.Assign(a, time.Now())
	return reply, err
}

func (n *Node) assignByLink(a account.Assignment) (*nodepb.AddAccountReply, error) {
	secret, now := account.NewLinkSecret(), time.Now()
	return &nodepb.AddAccountReply{
		CaCertificate: n.cred.Load().CA.Raw, Link: weburl.Origin(n.cfg.Web.Advertise) + setup.LinkPath(secret), LinkUntilMillis: now.Add(account.LinkValid).UnixMilli(),
	}, n.accounts.AssignByLink(a, secret, now)
}

// rescueService restores an administrator who has lost the second factor.
type rescueService struct {
	nodepb.UnimplementedAccountRescueServer
	n *Node
}

// Link implements [nodepb.AccountRescueServer].
func (s rescueService) Link(ctx context.Context, req *nodepb.AccountRequest) (*nodepb.AddAccountReply, error) {
	if err := call.RequireOwnCentre(ctx, s.n.cfg.Centre); err != nil {
		return nil, err
	}
	if err := notOwnAccount(ctx, req.GetAccount()); err != nil {
		return nil, err
	}
	a, err := s.n.accounts.Rescuable(req.GetAccount())
	if err != nil {
		return nil, err
	}
	return s.n.assignByLink(a)
}

func notOwnAccount(ctx context.Context, name string) error {
	if name == rpc.CallerOf(ctx).Subject.Account {
		return message.New("account.own", "person", name).Wrap(rpc.ErrDenied)
	}
	return nil
}

// change does something to the account of somebody else.
func (s accountsService) change(ctx context.Context, name string, do func(name string) error) (*nodepb.Account, error) {
	if err := call.RequireOwnCentre(ctx, s.n.cfg.Centre); err != nil {
		return nil, err
	}
	if err := notOwnAccount(ctx, name); err != nil {
		return nil, err
	}
	if err := do(name); err != nil {
		return nil, err
	}
	a, _ := s.n.accounts.Get(name)
	return s.view(a), nil
}

// Reset gives an account a one-time password.
func (s accountsService) Reset(ctx context.Context, req *nodepb.AccountRequest) (*nodepb.ResetReply, error) {
	password := account.NewOneTimePassword()
	reset := func(name string) error {
		if err := s.n.resettable(name); err != nil {
			return err
		}
		return s.n.accounts.Reset(name, password, time.Now())
	}
	if _, err := s.change(ctx, req.GetAccount(), reset); err != nil {
		return nil, err
	}
	return &nodepb.ResetReply{OneTimePassword: password}, nil
}

// Limit replaces the limits of an account.
func (s accountsService) Limit(ctx context.Context, req *nodepb.LimitRequest) (*nodepb.Account, error) {
	return s.change(ctx, req.GetAccount(), func(string) error { return s.n.limit(req, s.n.accounts.Limit) })
}

// Suspend refuses an account from now on.
func (s accountsService) Suspend(ctx context.Context, req *nodepb.AccountRequest) (*nodepb.Account, error) {
	return s.change(ctx, req.GetAccount(), s.n.accounts.Suspend)
}

// Unlock lets an account in again.
func (s accountsService) Unlock(ctx context.Context, req *nodepb.AccountRequest) (*nodepb.Account, error) {
	return s.change(ctx, req.GetAccount(), s.n.accounts.Unlock)
}

// Close ends an account for good.
func (s accountsService) Close(ctx context.Context, req *nodepb.AccountRequest) (*nodepb.Account, error) {
	return s.change(ctx, req.GetAccount(), func(name string) error { return s.n.services.Staffing.CloseAccount(ctx, name) })
}
