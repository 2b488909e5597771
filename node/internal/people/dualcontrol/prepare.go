package dualcontrol

import (
	"context"
	"errors"
	"fmt"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"dengbei/node/internal/host/declaration"
	"dengbei/node/internal/people/units"
	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
	"dengbei/node/officer/review"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

// checkTimeout is how long preconditions may take. Reviews work without a quorum, and the action checks them again.
const checkTimeout = 15 * time.Second

// Review is for [rpc.ServerConfig]. It has a new call wait for a second officer, lets an approved one through, and answers the first
// repeat of one that its approval has carried out.
func (s *Service) Review(c rpc.Call) (func(error), error) {
	draft, err := s.draft(c)
	if err != nil {
		return nil, err
	}
	unread := !c.New || asksForCertificate(c.Request.(proto.Message)) // a certificate is of no use until it is fetched
	last, known := s.cfg.Store.Find(draft.Act, unread, time.Now())
	if !known {
		if err := s.check(c); err != nil {
			return nil, err
		}
	}
	if known && last.State == review.Done && s.isNeededAgain(c) {
		unread = false
	}

	stands := func(name string) bool {
		a, _ := s.cfg.Accounts.Get(name)
		return mayApprove(a, draft.Act) || name != "" && name == s.cfg.StandIn()
	}
	r, err := s.cfg.Store.Begin(draft, unread, stands, time.Now())
	switch {
	case errors.Is(err, review.ErrWaits):
		return nil, s.pending(r)
	case err != nil:
		return nil, err
	case r.State != review.Running:
		if err := s.mayGiveResult(r); err != nil {
			return nil, err
		}
		return nil, storedOutcome(r)
	}
	ended := func(failed error) { s.finish(r, nil, failed, false) }
	if err := s.auditUse(r, c); err != nil {
		ended(err)
		return nil, err
	}
	return ended, nil
}

// isNeededAgain reports whether a call is a new one, although it equals one that was carried out. A cancellation leaves none of its
// records in force, so one that passes its check is about those of a repeated import.
func (s *Service) isNeededAgain(c rpc.Call) bool {
	checkTells := c.Method == nodepb.ImportChecks_Cancel_FullMethodName && s.cfg.Checks[c.Method] != nil
	return checkTells && s.check(c) == nil
}

// draft returns the review that a call needs, unless nobody could approve it.
func (s *Service) draft(c rpc.Call) (r review.Review, err error) {
	caller := c.Caller.Subject
	if !caller.Officer() { // a registrant calls nothing else that is reviewed
		return r, units.ErrNoUse
	}
	if caller.ServerID() != s.cfg.ServerID {
		return r, fmt.Errorf("%s belongs to centre %s, this is %s: %w", caller, caller.Code, s.cfg.Centre, rpc.ErrDenied)
	}
	sent := c.Request.(proto.Message)
	request := withoutAssigned(sent)
	r.Act = review.Act{By: caller.Account, Method: access.Short(c.Method), Request: review.Describe(sent)}
	if about, ok := request.(interface{ GetAccount() string }); ok {
		r.About = about.GetAccount()
	}
	if _, known := s.cfg.Store.Find(r.Act, false, time.Now()); !known { // earlier builds stored the text as it was sent
		r.Request = review.Describe(request)
	}
	r.Collect = Collected(c.Method, request)
	r.Subject, _ = declaration.Field(request, declaration.Of(c.Method).GetReview().GetSubject())
	r.Call, err = encode(request)
	return r, err
}

// check refuses a call that would fail. What cannot be found out now is left to the action.
func (s *Service) check(c rpc.Call) error {
	check := s.cfg.Checks[c.Method]
	if check == nil {
		return nil
	}
	ctx, cancel := s.context(c, checkTimeout)
	defer cancel()
	err := check(ctx, c.Request.(proto.Message))
	switch status.Code(rpc.ToStatus(err)) {
	case codes.Unavailable, codes.DeadlineExceeded, codes.Aborted:
		return nil
	}
	return err
}

// context returns that of a call which goes on if its caller hangs up, until the node stops.
func (s *Service) context(c rpc.Call, timeout time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithTimeout(rpc.WithCaller(context.Background(), c.Caller), timeout)
	go func() {
		select {
		case <-s.cfg.Stopping:
			cancel()
		case <-ctx.Done():
		}
	}()
	return ctx, cancel
}

func (s *Service) pending(r review.Review) error {
	return review.Pending{ID: r.ID, Roles: access.Names(deciders(r.Act)), Accounts: s.approvers(r.Act), Collect: !r.Direct()}
}

// approvers returns the accounts that may approve an act now.
func (s *Service) approvers(act review.Act) (names []string) {
	for _, a := range s.cfg.Accounts.List() {
		if mayApprove(a, act) {
			names = append(names, a.Name)
		}
	}
	return names
}

// storedOutcome returns how a review has ended as the answer to its repeat.
func storedOutcome(r review.Review) error {
	if r.State != review.Done {
		return failure{message.In(r.Outcome.Failure, r.Outcome.Message), r.Outcome.Reason}
	}
	reply, err := decode(r.Outcome.Result)
	if err != nil {
		return fmt.Errorf("result of review %s: %w", r.ID, err)
	}
	return &rpc.Stored{Reply: reply}
}

// failure is a stored error.
type failure struct {
	*message.Message
	reason string
}

func (f failure) Unwrap() error { return rpc.ByReason(f.reason) }
