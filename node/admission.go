package node

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/people/browserkey"
	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
	"dengbei/node/officer/account"
	"dengbei/node/rpc"
)

// guard is what stands before every door.
func (n *Node) guard() rpc.ServerConfig {
	return rpc.ServerConfig{
		Current: n.members.Current, Roles: n.rolesOf, Admit: n.admit, Review: n.dualControl.Review, Oversee: n.oversee, Logger: n.log,
		AlsoReview: n.services.Units.AsksForKeyToRecords, Gate: n.mayCall,
	}
}

// rolesOf is for [rpc.ServerConfig]. A visitor has the role in the credential, and may be the auditor, which only its centre knows.
func (n *Node) rolesOf(p identity.Peer) []identity.Role {
	if p.Subject.Officer() && p.Subject.ServerID() == n.serverID {
		if a, err := n.accounts.Holder(p.Subject.Account, p.Subject.Roles[0], keyOf(p)); err == nil {
			return a.Roles()
		}
	} else if p.Subject.Officer() {
		return withAuditor(p.Subject.Roles)
	}
	return p.Subject.Roles
}

func withAuditor(roles []identity.Role) []identity.Role {
	if slices.Contains(roles, identity.Auditor) {
		return roles
	}
	return append(slices.Clip(roles), identity.Auditor)
}

// readsOwnLogbook reports whether a method gives a visitor nothing but the audit log of the visitor's own centre.
func readsOwnLogbook(method string) bool {
	return method == nodepb.Logbooks_List_FullMethodName || method == nodepb.Logbooks_Read_FullMethodName
}

// admit is for [rpc.ServerConfig]. Only an officer's own centre knows whether he still is one, so others ask there with every call.
func (n *Node) admit(ctx context.Context, a rpc.Arrival) (p identity.Peer, err error) {
	bare := access.Of(a.Method).Has(access.Bare)
	if session, ok := browserkey.ParseSession(a.Secret); ok && !a.Caller.Verified {
		p, err = n.services.Units.AdmitBrowser(session, a, time.Now())
	} else if a.Caller.Verified && a.Caller.Subject.ServerID() != n.serverID {
		p, err = n.askHome(ctx, a, bare)
	} else {
		p, err = n.admitOwn(a, bare)
	}
	if err != nil {
		return p, err
	}
	return p, n.restrict(a.Method, p.Subject.Roles)
}

// known reports whether this node can tell by itself that a credential counts. Of a visitor's it cannot.
func (n *Node) known(p identity.Peer) bool {
	if n.members.Current(p) != nil {
		return false
	}
	if !p.Subject.Officer() {
		return true
	}
	_, err := n.accounts.Holder(p.Subject.Account, p.Subject.Roles[0], keyOf(p))
	return err == nil
}

// keyOf returns the key that a caller has proven to have, as accounts know it.
func keyOf(p identity.Peer) string {
	if !p.Verified {
		return ""
	}
	return hex.EncodeToString(p.Key[:])
}

func (n *Node) admitOwn(a rpc.Arrival, bare bool) (identity.Peer, error) {
	p := a.Caller
	if p.Verified {
		holder, err := n.accounts.Holder(p.Subject.Account, p.Subject.Roles[0], keyOf(p))
		if a.Method == nodepb.Network_Status_FullMethodName { // which says more to who has signed in
			p.Session = n.accounts.SessionID(account.Use{Secret: a.Secret, Key: keyOf(p), From: a.From}, time.Now())
		}
		if p.Limits, p.Subject.Roles = holder.Limits, n.rolesOf(p); err != nil || bare {
			return p, err
		}
	}
	who, session, err := n.accounts.Admit(account.Use{Secret: a.Secret, Key: keyOf(p), From: a.From, Lasting: a.Lasting}, time.Now())
	if err != nil {
		if p.Verified {
			err = fmt.Errorf("%s: %w", p.Subject.Account, err)
		}
		return p, err
	}
	p.Subject, p.Verified, p.Session, p.Limits = n.subjectOf(who), true, session.ID, who.Limits
	if t := session.Token; t != nil && !opens(t, a.Method) {
		return p, fmt.Errorf("the API token %s is not for %s: %w", t.Name, access.Short(a.Method), rpc.ErrDenied)
	}
	if session.Token != nil {
		return p, n.services.Decisions.RestrictProgram(a.Method)
	}
	return p, nil
}

// subjectOf returns who an account of this centre is once it has signed in: with all its roles, where a credential has only the first.
func (n *Node) subjectOf(a account.Account) identity.Subject {
	s := n.services.Cluster.AccountSubject(n.serverID, a.Name, a.Role)
	s.Roles = a.Roles()
	return s
}

// opens reports whether an API token is good for a method. Any may ask whose it is.
func opens(t *account.Token, method string) bool {
	return method == nodepb.Accounts_Me_FullMethodName || access.Of(method).Has(access.Token) && slices.Contains(t.Methods, access.Short(method))
}

// homeTimeout is how long a visitor's centre has to answer for him.
const homeTimeout = 10 * time.Second

func (n *Node) askHome(ctx context.Context, a rpc.Arrival, bare bool) (identity.Peer, error) {
	p, s := a.Caller, a.Caller.Subject
	ctx, cancel := context.WithTimeout(ctx, homeTimeout)
	defer cancel()
	var reply *nodepb.VisitorReply
	conn, err := n.peers.Conn(s.ServerID())
	if err == nil {
		req := &nodepb.VisitorRequest{Account: s.Account, Role: string(s.Roles[0]), Key: p.Key[:], Secret: a.Secret, Bare: bare, Method: a.Method}
		reply, err = nodepb.NewAccountsClient(conn).Visitor(ctx, req)
	}
	if err != nil && !rpc.Refused(err) && !errors.Is(err, rpc.ErrRolledBack) {
		return p, fmt.Errorf("centre %s has to answer for %s (%v): %w", s.Code, s, err, rpc.ErrAway)
	}
	p.Session, p.Limits = reply.GetSession(), rpc.LimitsOf(reply.GetLimits())
	if reply.GetAuditor() && readsOwnLogbook(a.Method) {
		p.Subject.Roles = withAuditor(s.Roles)
	}
	return p, err
}

// Visitor answers for an officer of this centre who calls another one.
func (s accountsService) Visitor(_ context.Context, req *nodepb.VisitorRequest) (*nodepb.VisitorReply, error) {
	p := identity.Peer{Subject: s.n.services.Cluster.AccountSubject(s.n.serverID, req.GetAccount(), identity.Role(req.GetRole())), Verified: true}
	copy(p.Key[:], req.GetKey())
	p, err := s.n.admitOwn(rpc.Arrival{Caller: p, Secret: req.GetSecret()}, req.GetBare())
	if err == nil {
		err = s.n.services.Successors.Restrict(rpc.Call{Method: req.GetMethod(), Caller: p}, time.Now())
	}
	if err == nil {
		err = s.n.restrictIndirect(req.GetMethod(), p.Subject.Roles)
	}
	if err != nil {
		return nil, err
	}
	return &nodepb.VisitorReply{Limits: rpc.LimitsMessage(p.Limits), Session: p.Session, Auditor: p.Subject.Has(identity.Auditor)}, nil
}
