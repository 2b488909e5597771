package dualcontrol

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
	"dengbei/node/officer/review"
	"dengbei/node/rpc"
)

// Server has the handlers of the gRPC service Reviews.
type Server struct {
	nodepb.UnimplementedReviewsServer
	*Service
}

// concerns reports whether a review is the business of an officer.
func concerns(r review.Review, s identity.Subject) bool {
	return r.By == s.Account || r.Referral.To != "" || s.Has(identity.Auditor) || slices.ContainsFunc(deciders(r.Act), s.Has)
}

// current reports whether a review still needs somebody's attention.
func current(r review.Review, now time.Time) bool {
	return r.Open() || r.State == review.Running && r.Direct() || r.Unread && r.State != review.Done && now.Before(r.Until)
}

func (s *Service) view(r review.Review) *nodepb.Review {
	v := &nodepb.Review{
		Id: r.ID, Method: r.Method, Request: r.Request, State: string(r.State), PreparedBy: r.By, PreparedAtMillis: call.MillisOf(r.Prepared),
		UntilMillis: call.MillisOf(r.Until), Roles: access.Names(deciders(r.Act)), DecidedBy: r.DecidedBy, DecidedAtMillis: call.MillisOf(r.Decided), Reason: r.Reason,
		Collect: !r.Direct(), FailureReason: r.Outcome.Reason, Failure: r.Outcome.Failure, FailureParts: rpc.PartsOf(r.Outcome.Message),
		ReferredTo: r.Referral.To, ReferralReason: r.Referral.Reason, SentenceZh: r.Referral.SentenceZh, SentenceEn: r.Referral.SentenceEn,
	}
	if r.State == review.Waiting {
		v.Approvers, v.ToConfirm = s.approvers(r.Act), toConfirm(r)
	}
	if request, err := decode(r.Call); err == nil && !isSecondStep(r) { // else its text stands in
		s.describe(v, request)
	}
	return v
}

// List shows the reviews that concern the caller, a page at a time.
func (s Server) List(ctx context.Context, req *nodepb.ListReviewsRequest) (*nodepb.ListReviewsReply, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	caller, now := rpc.CallerOf(ctx).Subject, time.Now()
	if req.GetId() != "" {
		return s.one(ctx, req.GetId(), caller)
	}
	all, reply := s.cfg.Store.List(now), &nodepb.ListReviewsReply{}
	for _, r := range all[slices.IndexFunc(all, func(r review.Review) bool { return r.ID == req.GetAfter() })+1:] {
		if !concerns(r, caller) || !current(r, now) && !req.GetAll() {
			continue
		}
		if reply.Reviews = append(reply.Reviews, s.viewFor(ctx, r)); len(reply.Reviews) == call.DefaultPageSize {
			reply.NextAfter = r.ID
			break
		}
	}
	return reply, nil
}

func (s Server) one(ctx context.Context, id string, caller identity.Subject) (*nodepb.ListReviewsReply, error) {
	r, err := s.cfg.Store.Get(id, time.Now())
	if err != nil || !concerns(r, caller) {
		return nil, fmt.Errorf("review %.12q: %w", id, review.ErrUnknown)
	}
	v := s.viewFor(ctx, r)
	if r.By == caller.Account && v.GetRequest() == r.Request { // else the call has what was left out
		if _, v.Call, err = split(r.Call); err == nil && s.mayGiveResult(r) == nil {
			_, v.Result, err = split(r.Outcome.Result)
		}
	}
	return &nodepb.ListReviewsReply{Reviews: []*nodepb.Review{v}}, err
}

// Decide takes the second officer's decision, and carries out what is approved. A failure of the action is in the review that it returns.
func (s Server) Decide(ctx context.Context, req *nodepb.DecideReviewRequest) (*nodepb.Review, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	return s.DecideAsCaller(ctx, req)
}

// DecideAsCaller is [Server.Decide], also for the stand-in.
func (s *Service) DecideAsCaller(ctx context.Context, req *nodepb.DecideReviewRequest) (*nodepb.Review, error) {
	caller, reason := rpc.CallerOf(ctx).Subject, strings.TrimSpace(req.GetReason())
	r, err := s.cfg.Store.Get(req.GetId(), time.Now())
	if err != nil {
		return nil, err
	}
	if caller.Code != s.cfg.Centre {
		if err := s.admitStandIn(r, caller, req.GetApprove()); err != nil {
			return nil, err
		}
	} else if r.By != caller.Account && !slices.ContainsFunc(deciders(r.Act), caller.Has) {
		return nil, fmt.Errorf("review %s is for the role %s: %w", r.ID, strings.Join(access.Names(deciders(r.Act)), " or "), rpc.ErrDenied)
	}
	switch repeats := r.DecidedBy == s.accountOf(caller); {
	case repeats && req.GetApprove() && r.State == review.Done, repeats && !req.GetApprove() && r.State == review.Refused: // nothing is left to do
	case req.GetApprove():
		r, err = s.approve(ctx, r, reason, req.GetConfirmed())
	default:
		r, err = s.cfg.Store.Decide(r.ID, s.accountOf(caller), false, reason, time.Now())
	}
	if err != nil {
		return nil, err
	}
	v := s.view(r)
	if r.State == review.Approved && r.DecidedBy == s.accountOf(caller) { // approving again replaces a code that was lost
		v.Code, err = s.cfg.Code(r.Act)
	}
	return v, err
}

func (s *Service) approve(ctx context.Context, r review.Review, reason string, confirmed []string) (review.Review, error) {
	by, method := s.accountOf(rpc.CallerOf(ctx).Subject), access.Full(r.Method)
	if err := s.cfg.Restrict(method, access.Of(method).Roles); err != nil {
		return r, err
	}
	if err := checkConfirmed(r, confirmed); err != nil {
		return r, err
	}
	if r.Unread && r.DecidedBy == by {
		return r, nil // the reply to this approval was lost
	}
	preparer, err := s.preparer(r)
	if isSecondStep(r) {
		preparer, err = rpc.CallerOf(ctx), nil
	}
	if err != nil {
		return r, err
	}
	if !r.Direct() {
		return s.cfg.Store.Decide(r.ID, by, true, reason, time.Now())
	}
	if r, err = s.cfg.Store.Start(r.ID, by, reason, time.Now()); err != nil {
		return r, err
	}
	reply, err := s.run(r, rpc.Call{Method: method, Caller: preparer, Address: rpc.AddressOf(ctx), Via: rpc.ViaOf(ctx)})
	return s.finish(r, reply, err, true), nil
}
