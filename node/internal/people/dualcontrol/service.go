// Package dualcontrol carries out what needs two officers (双人复核). It checks a request before anybody is asked, describes it in plain
// language, and runs it in its preparer's name when it is approved. A request that returns a secret or a stream runs when its preparer
// repeats it, so that no secret is stored.
//
// A review is on disk as running before its action begins. If the node dies then, the action is reported as interrupted and never repeated.
package dualcontrol

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/host/incident"
	"dengbei/node/internal/host/oversight"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
	"dengbei/node/officer/account"
	"dengbei/node/officer/review"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry/item"
)

// Config is what the service depends on.
type Config struct {
	Centre, ServerID string
	Log              *slog.Logger
	Incidents        *incident.Reporter
	Stopping         <-chan struct{} // closed when the node stops
	Store            *review.Store
	Accounts         *account.Store

	Checks   call.Checks
	Handlers func() Handlers
	Code     func(review.Act) (string, error) // draws the approver's code, for an act that has one

	Subject  func(account.Account) identity.Subject
	Name     func(id string) string // of a centre, a unit or "<account>@<code>"; empty if it has none
	Restrict func(method string, roles []identity.Role) error
	Oversee  func(rpc.Call, error) (rpc.End, error)
	Audit    func(logbook.Entry) error
	Digest   func(kind, id string) string

	// MayDescribe reports whether the caller may know the description of an item.
	MayDescribe func(context.Context, item.ID) bool
	// BlockedSince returns the numbers of the records that were blocked after an instant.
	BlockedSince func(time.Time) ([]string, error)
	// DescribeTakeOver returns a request as it would be carried out, and some of its changes that the caller may know.
	DescribeTakeOver func(context.Context, *nodepb.TakeOverRequest) (*nodepb.TakeOverRequest, []*message.Message)

	Predecessors Predecessors
	// FirstLift returns who has taken the first half of ending a hold, and when.
	FirstLift func(context.Context, *nodepb.HoldRecordRequest) (by string, atMillis int64, _ error)

	StandIn func() string                              // "<account>@<code>"; empty if there is none
	Tell    func(r review.Review, approved bool) error // the officers, of her decision
}

// Service is the reviews of a running node. It is safe for concurrent use.
type Service struct{ cfg Config }

// New returns the service, after reporting the actions that the last run of the node left unfinished.
func New(cfg Config) *Service {
	s := &Service{cfg}
	for _, r := range cfg.Store.List(time.Now()) {
		if r.State != review.Running {
			continue
		}
		stopped := fmt.Errorf("the node stopped: %w", rpc.ErrOutcomeUnknown)
		s.finish(r, nil, stopped, r.Direct())
	}
	return s
}

// reportInterrupted tells the officers of an action that may or may not have taken effect.
func (s *Service) reportInterrupted(r review.Review) {
	s.cfg.Incidents.Raise(alarm.Failure, message.New("review.interrupted"), message.In(r.Outcome.Failure, r.Outcome.Message))
	e := logbook.Entry{Action: oversight.ActionReview, Outcome: logbook.Failed, Reason: "INTERRUPTED", Object: r.ID, After: s.cfg.Digest(oversight.Review, r.ID)}
	if err := s.cfg.Audit(e); err != nil {
		s.cfg.Log.Warn("an interrupted action is not in the audit log", "review", r.ID, "err", err)
	}
}

// deciders returns the roles that decide on an act; none for one of another build.
func deciders(a review.Act) []identity.Role {
	right := access.Of(access.Full(a.Method))
	if right.Review != nil {
		return right.Review.By
	}
	return right.Roles // of a second step that was referred
}

// accountOf returns who a caller is in reviews: an account of this centre, or "<account>@<code>" for the stand-in.
func (s *Service) accountOf(caller identity.Subject) string {
	if caller.Code == s.cfg.Centre {
		return caller.Account
	}
	return call.AccountOf(caller)
}

// mayApprove reports whether an account may approve an act now.
func mayApprove(a account.Account, act review.Act) bool {
	return a.Active() && a.Name != act.By && a.Name != act.About && a.Limits.None() && slices.ContainsFunc(deciders(act), a.Has)
}

// Due lists the reviews that wait for a decision, or for being carried out: by the preparer if she has to collect the result.
func (s *Service) Due(ctx context.Context, now time.Time) (items []*nodepb.DueItem) {
	for _, r := range s.cfg.Store.List(now) {
		if r.Open() {
			caller, _ := s.cfg.Accounts.Get(rpc.CallerOf(ctx).Subject.Account)
			item := &nodepb.DueItem{Kind: "review", Subject: r.ID, SinceMillis: call.MillisOf(r.Prepared), ForOthers: !mayApprove(caller, r.Act)}
			what := message.New("due.review_waiting", "act", r.Method, "person", r.By)
			if r.State == review.Approved {
				what = message.New("due.review_approved", "act", r.Method, "person", r.By)
			}
			if r.State == review.Approved && !r.Direct() {
				item.ForOthers = r.By != caller.Name
			}
			items = append(items, call.Remind(item, what))
		}
	}
	return items
}
