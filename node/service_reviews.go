package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/node/access"
	"dengbei/node/identity"
	"dengbei/node/internal/call"
	"dengbei/node/internal/records"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/node/oversight"
	"dengbei/node/review"
	"dengbei/node/rpc"
)

// beforeAnyEffect are the reasons of failures after which an approval counts again. A caller can bring others about when all is done, by hanging up.
var beforeAnyEffect = []string{"INVALID", "NO_LEADER", "RECOVERING", "LOGBOOK_UNWRITABLE"}

// review is for [rpc.ServerConfig]: it lets a call through that another officer has approved, and has any other wait for that.
func (n *Node) review(c rpc.Call) (func(error), error) {
	act, err := n.actOf(c)
	if err != nil {
		return nil, err
	}
	stands := func(name string) bool {
		a, _ := n.accounts.Get(name)
		return a.Active() && slices.Contains(deciders(act), a.Role)
	}
	r, err := n.reviews.Take(act, stands, time.Now())
	if errors.Is(err, review.ErrWaits) {
		return nil, fmt.Errorf("%w: have the role %s run `dengbei review approve %s`, then do the same again", err,
			strings.Join(access.Names(deciders(act)), " or "), r.ID)
	}
	if err != nil {
		return nil, err
	}
	ended := func(failed error) {
		if !slices.Contains(beforeAnyEffect, rpc.ReasonOf(failed)) {
			return
		}
		if err := n.reviews.GiveBack(r); err != nil {
			n.log.Warn("what failed has to be approved anew", "review", r.ID, "err", err)
		}
	}
	err = n.oversight.Note(logbook.Entry{
		Action: oversight.ActionReview, Outcome: logbook.Done, Actor: c.Caller.Subject.String(), Session: c.Caller.Session, Address: c.Address,
		Object: r.ID, After: n.digestOf(oversight.Review, r.ID),
	})
	ended(err)
	return ended, err
}

// actOf returns what a call wants, unless nobody could approve that.
func (n *Node) actOf(c rpc.Call) (review.Act, error) {
	caller := c.Caller.Subject
	act := review.Act{By: caller.Account, Method: access.Short(c.Method), Request: review.Describe(c.Request.(proto.Message))}
	if !caller.Officer() { // a registrant calls nothing else that is reviewed
		return act, records.ErrNoUse
	}
	if caller.ServerID() != n.serverID {
		return act, fmt.Errorf("%s belongs to centre %s, this is %s: %w", caller, caller.Code, n.cfg.Centre, rpc.ErrDenied)
	}
	if about, ok := c.Request.(interface{ GetAccount() string }); ok {
		act.About = about.GetAccount()
	}
	if req, ok := c.Request.(*nodepb.ReleaseNodeRequest); ok {
		_, err := n.rollback.Check(req.GetRollback())
		return act, err
	}
	if req, ok := c.Request.(*nodepb.AddAccountRequest); ok {
		_, err := n.assignmentOf(req)
		return act, err
	}
	return act, nil
}

// deciders returns the roles that decide on an act.
func deciders(a review.Act) []identity.Role {
	if r := access.Of(access.Full(a.Method)).Review; r != nil {
		return r.By
	}
	return nil // of another build
}

// concerns reports whether a review is the business of an officer.
func concerns(r review.Review, s identity.Subject) bool {
	return r.By == s.Account || s.Has(identity.Auditor) || slices.ContainsFunc(deciders(r.Act), s.Has)
}

// reviewsService is about what two officers do.
type reviewsService struct {
	nodepb.UnimplementedReviewsServer
	n *Node
}

func reviewView(r review.Review) *nodepb.Review {
	return &nodepb.Review{
		Id: r.ID, Method: r.Method, Request: r.Request, State: string(r.State), PreparedBy: r.By, PreparedAtMillis: call.MillisOf(r.Prepared),
		UntilMillis: call.MillisOf(r.Until), Roles: access.Names(deciders(r.Act)), DecidedBy: r.DecidedBy, DecidedAtMillis: call.MillisOf(r.Decided), Reason: r.Reason,
	}
}

// List shows the reviews that concern the caller, a page at a time.
func (s reviewsService) List(ctx context.Context, req *nodepb.ListReviewsRequest) (*nodepb.ListReviewsReply, error) {
	if err := call.RequireOwnCentre(ctx, s.n.cfg.Centre); err != nil {
		return nil, err
	}
	all, reply := s.n.reviews.List(time.Now()), &nodepb.ListReviewsReply{}
	for _, r := range all[slices.IndexFunc(all, func(r review.Review) bool { return r.ID == req.GetAfter() })+1:] {
		if !concerns(r, rpc.CallerOf(ctx).Subject) || !r.Open() && !req.GetAll() {
			continue
		}
		if reply.Reviews = append(reply.Reviews, reviewView(r)); len(reply.Reviews) == call.DefaultPageSize {
			reply.NextAfter = r.ID
			break
		}
	}
	return reply, nil
}

// Decide takes the word of the second officer.
func (s reviewsService) Decide(ctx context.Context, req *nodepb.DecideReviewRequest) (*nodepb.Review, error) {
	if err := call.RequireOwnCentre(ctx, s.n.cfg.Centre); err != nil {
		return nil, err
	}
	caller := rpc.CallerOf(ctx).Subject
	r, err := s.n.reviews.Get(req.GetId(), time.Now())
	if err != nil {
		return nil, err
	}
	if r.By != caller.Account && !slices.ContainsFunc(deciders(r.Act), caller.Has) {
		return nil, fmt.Errorf("review %s is for the role %s: %w", r.ID, strings.Join(access.Names(deciders(r.Act)), " or "), rpc.ErrDenied)
	}
	if method := access.Full(r.Method); req.GetApprove() {
		if err := s.n.restrict(method, access.Of(method).Roles); err != nil {
			return nil, err
		}
	}
	if r, err = s.n.reviews.Decide(r.ID, caller.Account, req.GetApprove(), strings.TrimSpace(req.GetReason()), time.Now()); err != nil {
		return nil, err
	}
	return reviewView(r), nil
}

// dueReviews are those that wait for a decision, or for being done.
func (n *Node) dueReviews(now, _ time.Time) (items []*nodepb.DueItem, _ error) {
	for _, r := range n.reviews.List(now) {
		if r.Open() {
			items = append(items, &nodepb.DueItem{Kind: "review", Subject: r.ID, SinceMillis: call.MillisOf(r.Prepared),
				Text: fmt.Sprintf("%s of %s is %s: see `dengbei review list`", r.Method, r.By, r.State)})
		}
	}
	return items, nil
}
