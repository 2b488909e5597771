package node

import (
	"context"
	"encoding/hex"
	"fmt"
	"slices"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/access"
	"dengbei/node/account"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// admit is for [rpc.ServerConfig]. Only an officer's own centre knows whether he still is one, so others ask there with every call.
func (n *Node) admit(ctx context.Context, a rpc.Arrival) (identity.Peer, error) {
	bare := access.Of(a.Method).Has(access.Bare)
	if a.Caller.Verified && a.Caller.Subject.ServerID() != n.serverID {
		return n.askHome(ctx, a, bare)
	}
	return n.admitOwn(a, bare)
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
		if p.Limits = holder.Limits; err != nil || bare {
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
	p.Subject, p.Verified, p.Session, p.Limits = n.accountSubject(n.serverID, who.Name, who.Role), true, session.ID, who.Limits
	if t := session.Token; t != nil && (!access.Of(a.Method).Has(access.Token) || !slices.Contains(t.Methods, access.Short(a.Method))) {
		return p, fmt.Errorf("the API token %s is not for %s: %w", t.Name, access.Short(a.Method), rpc.ErrDenied)
	}
	return p, nil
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
		req := &nodepb.VisitorRequest{Account: s.Account, Role: string(s.Roles[0]), Key: p.Key[:], Secret: a.Secret, Bare: bare}
		reply, err = nodepb.NewAccountsClient(conn).Visitor(ctx, req)
	}
	if err != nil && !rpc.Refused(err) {
		return p, fmt.Errorf("centre %s has to answer for %s (%v): %w", s.Code, s, err, rpc.ErrAway)
	}
	p.Session, p.Limits = reply.GetSession(), rpc.LimitsOf(reply.GetLimits())
	return p, err
}

// Visitor answers for an officer of this centre who calls another one.
func (s accountsService) Visitor(_ context.Context, req *nodepb.VisitorRequest) (*nodepb.VisitorReply, error) {
	p := identity.Peer{Subject: s.n.accountSubject(s.n.serverID, req.GetAccount(), identity.Role(req.GetRole())), Verified: true}
	copy(p.Key[:], req.GetKey())
	p, err := s.n.admitOwn(rpc.Arrival{Caller: p, Secret: req.GetSecret()}, req.GetBare())
	if err != nil {
		return nil, err
	}
	return &nodepb.VisitorReply{Limits: rpc.LimitsMessage(p.Limits), Session: p.Session}, nil
}

// within reports whether something of a unit is within the limits of the caller. What cannot be found out is not.
func (n *Node) within(ctx context.Context, unit string, public func() bool) bool {
	l := rpc.CallerOf(ctx).Limits
	if l.None() {
		return true
	}
	u, err := n.ledger.state().Unit(unit)
	return err == nil && l.Cover(unit, u.GetFonds(), true) && (!l.PublicOnly || public())
}

func (n *Node) recordWithin(ctx context.Context, rec *registrypb.Record) bool {
	return n.within(ctx, rec.GetRegistrant(), func() bool { return n.labelOf(rec) == intake.SecrecyPublic })
}

// submissionWithin is about all records of a submission: they are shown and decided on together.
func (n *Node) submissionWithin(ctx context.Context, id digest.Digest, unit string) bool {
	return n.within(ctx, unit, func() (public bool) {
		err := n.quarantine.Recall(ctx, id, func(sub *intake.Submission) error {
			public = !slices.ContainsFunc(sub.Records, func(r intake.Record) bool { return r.Label() != intake.SecrecyPublic })
			return nil
		})
		return err == nil && public
	})
}

// sealedLabel is [intake.Record.Label] among a record's sealed values.
const sealedLabel = "label"

// labelOf returns the label of a record, empty if this centre cannot read it.
func (n *Node) labelOf(rec *registrypb.Record) string {
	hidden, err := n.keys.openHidden(rec.GetContent().GetSealed())
	if err != nil {
		return ""
	}
	return hidden.Fields[sealedLabel]
}
