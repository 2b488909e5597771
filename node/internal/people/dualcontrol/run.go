package dualcontrol

import (
	"fmt"
	"slices"
	"time"

	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"dengbei/node/identity"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/host/oversight"
	"dengbei/node/logbook"
	"dengbei/node/officer/access"
	"dengbei/node/officer/review"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

// actionTimeout is how long an approved action may take.
const actionTimeout = 5 * time.Minute

var (
	// beforeAnyEffect are the reasons of failures after which an approval counts again.
	beforeAnyEffect = []string{"NO_LEADER", "RECOVERING", "LOGBOOK_UNWRITABLE"}
	// outcomeUnknown are those after which the action may have taken effect.
	outcomeUnknown = []string{"OUTCOME_UNKNOWN", "CANCELLED", "DEADLINE"}
)

// preparer returns who has prepared a review, if that account may still make its call.
func (s *Service) preparer(r review.Review) (identity.Peer, error) {
	a, _ := s.cfg.Accounts.Get(r.By)
	method := access.Full(r.Method)
	if !a.Active() || !access.Allowed(method, a.Roles()) || !a.Limits.None() && !access.Of(method).Has(access.Limited) {
		return identity.Peer{}, message.New("review.preparer_inactive", "id", r.ID, "person", r.By).Wrap(review.ErrState)
	}
	return identity.Peer{Subject: s.cfg.Subject(a), Verified: true, Limits: a.Limits}, nil
}

// run carries out a running review as the call c of its preparer.
func (s *Service) run(r review.Review, c rpc.Call) (proto.Message, error) {
	request, err := decode(r.Call)
	if err != nil {
		return nil, fmt.Errorf("request of review %s: %w", r.ID, err)
	}
	handle, ok := s.cfg.Handlers()[c.Method]
	if !ok {
		return nil, fmt.Errorf("review %s: this build has no method %s: %w", r.ID, r.Method, review.ErrState)
	}
	c.Request = request
	end, err := s.cfg.Oversee(c, nil)
	if err != nil {
		return nil, err
	}
	if err := s.auditUse(r, c); err != nil {
		return nil, end(nil, err)
	}
	if who := &c.Caller.Subject; who.Code != s.cfg.Centre { // for this one call the stand-in is an officer here
		who.Account, who.Code, who.Roles = s.accountOf(*who), s.cfg.Centre, deciders(r.Act)
	}
	ctx, cancel := s.context(c, actionTimeout)
	defer cancel()
	reply, err := handle(call.WithApprover(ctx, r.DecidedBy), request)
	return reply, end(reply, err)
}

// auditUse writes the entry that names both officers of an action.
func (s *Service) auditUse(r review.Review, c rpc.Call) error {
	approver := r.DecidedBy
	if approver != r.Referral.To {
		approver += "@" + s.cfg.ServerID
	}
	return s.cfg.Audit(logbook.Entry{
		Action: oversight.ActionReview, Outcome: logbook.Done, Actor: c.Caller.Subject.String(), Session: c.Caller.Session, Address: c.Address, Via: c.Via,
		Object: r.ID, Reason: "APPROVED_BY " + approver, After: s.cfg.Digest(oversight.Review, r.ID),
	})
}

// finish records how a running review ended. unread says that its preparer was not there to see it.
func (s *Service) finish(r review.Review, reply proto.Message, failed error, unread bool) review.Review {
	state, o := review.Done, review.Outcome{At: time.Now()}
	if failed == nil && reply != nil && !isSecondStep(r) { // whose reply has titles that must not outlive their records
		o.Result, failed = encode(reply)
	}
	if failed != nil {
		state, o.Reason, o.Failure = review.Failed, rpc.ReasonOf(failed), status.Convert(rpc.ToStatus(failed)).Message()
		o.Message = message.In(o.Failure, failed)
	}
	switch {
	case slices.Contains(beforeAnyEffect, o.Reason), o.Reason == "INVALID" && !unread: // its preparer may supply what is missing, such as shares
		state = review.Approved
	case slices.Contains(outcomeUnknown, o.Reason):
		state, o.Reason = review.Interrupted, rpc.ReasonOf(rpc.ErrOutcomeUnknown)
		o.Message = message.New("review.not_repeated", "act", r.Method, "id", r.ID)
		o.Failure = o.Message.Text
	case o.Reason == "INTERNAL" && unread:
		s.cfg.Log.Error("an approved action failed", "review", r.ID, "err", failed)
	}
	r, err := s.cfg.Store.Finish(r, state, o, unread)
	if err != nil {
		s.cfg.Log.Warn("the outcome of a review was not saved", "review", r.ID, "err", err)
	}
	if state == review.Interrupted && unread {
		s.reportInterrupted(r)
	}
	return r
}
