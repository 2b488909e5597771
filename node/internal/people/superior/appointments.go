package superior

import (
	"context"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
	"dengbei/node/officer/account"
	"dengbei/node/officer/review"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

// inForce returns the appointments, unless they are those of an earlier enrolment or the centre has full separation.
func (s *Service) inForce() *nodepb.Appointed {
	if a := s.current().Appointed; a.GetSerial() == s.c.Serial && s.c.Accounts.Staffing() == account.Small {
		return a
	}
	return nil
}

// above returns the ID of an officer whose centre is still above this one, and else nothing.
func (s *Service) above(officer *nodepb.Named) string {
	if officer == nil || !s.c.Ledger.State().Divisions().Supervises(centreOf(officer.GetId()), s.c.Centre) {
		return ""
	}
	return officer.GetId()
}

// Auditor returns the appointed auditor, or nothing.
func (s *Service) Auditor() string { return s.above(s.inForce().GetAuditor()) }

// StandIn returns the appointed stand-in, or nothing.
func (s *Service) StandIn() string { return s.above(s.inForce().GetStandIn()) }

// NeedsStandIn reports whether work would stop without one of a small archive's two people, and a superior is there to name a stand-in.
func (s *Service) NeedsStandIn() bool {
	approvers := slices.DeleteFunc(s.c.Accounts.List(), func(a account.Account) bool {
		return a.Closed || !slices.ContainsFunc(access.Of(nodepb.Reviews_Decide_FullMethodName).Roles, a.Has)
	})
	return s.c.Accounts.Staffing() == account.Small && len(approvers) <= 2 && len(s.superiors()) > 0
}

// AuditedAt reports whether the auditor is an officer of a centre, which then keeps a copy of the audit log.
func (s *Service) AuditedAt(code string) bool { return centreOf(s.Auditor()) == code }

// next returns the appointments after a request. Keeping or withdrawing one needs no answer from the superior.
func (s *Service) next(ctx context.Context, req *nodepb.AppointRequest) (*nodepb.Appointed, error) {
	if s.c.Accounts.Staffing() != account.Small {
		return nil, message.New("superior.small_only").Wrap(rpc.ErrState)
	}
	old, known := s.current().Appointed, []*nodepb.Named{s.inForce().GetAuditor(), s.inForce().GetStandIn()}
	for _, id := range []string{req.GetAuditor(), req.GetStandIn()} {
		if id == "" || find(known, id) != nil {
			continue
		}
		officers, err := s.Officers(ctx)
		if err != nil {
			return nil, err
		}
		if known = append(known, officers...); find(known, id) == nil {
			return nil, message.New("superior.unknown_officer", "value", call.Clip(id, 80)).Wrap(rpc.ErrInvalid)
		}
	}
	a := &nodepb.Appointed{
		Auditor: find(known, req.GetAuditor()), StandIn: find(known, req.GetStandIn()), Serial: s.c.Serial,
		Auditors: with(old.GetAuditors(), req.GetAuditor()), StandIns: with(old.GetStandIns(), req.GetStandIn()),
	}
	if slices.Contains(a.GetAuditors(), req.GetStandIn()) || slices.Contains(a.GetStandIns(), req.GetAuditor()) {
		return nil, message.New("superior.both_duties").Wrap(rpc.ErrInvalid)
	}
	return a, nil
}

func with(ids []string, id string) []string {
	if id == "" || slices.Contains(ids, id) {
		return ids
	}
	return append(slices.Clip(ids), id)
}

// Preconditions returns the checks of the methods that need two officers.
func (s *Service) Preconditions() call.Checks {
	return call.Checks{nodepb.Appointments_Appoint_FullMethodName: call.CheckOf(func(ctx context.Context, req *nodepb.AppointRequest) error {
		_, err := s.next(ctx, req)
		return err
	})}
}

// Tell notes a decision of the stand-in for every open account, before it takes effect.
func (s *Service) Tell(r review.Review, approved bool) error {
	d := &nodepb.StandInDecision{
		Review: r.ID, Method: r.Method, ReferredBy: r.Referral.By, StandIn: r.Referral.To, Approved: approved, AtMillis: time.Now().UnixMilli(),
	}
	for _, a := range s.c.Accounts.List() {
		if !a.Closed {
			d.UnreadBy = append(d.UnreadBy, a.Name)
		}
	}
	return s.change(func(st *state) error {
		st.Unread = append(slices.DeleteFunc(slices.Clone(st.Unread), func(x *nodepb.StandInDecision) bool { return x.GetReview() == r.ID }), d)
		return nil
	})
}

func (s *Service) unreadBy(name string) []*nodepb.StandInDecision {
	return slices.DeleteFunc(slices.Clone(s.current().Unread), func(d *nodepb.StandInDecision) bool { return !slices.Contains(d.GetUnreadBy(), name) })
}

// alarmFor lets notifications outlast a weekend's quiet hours. The to-do list of an absent officer has no such limit.
const alarmFor = 3 * 24 * time.Hour

// Alarms returns the recent decisions of the stand-in that somebody has not read. As conditions they cannot be acknowledged for others.
func (s *Service) Alarms(now time.Time) (all []error) {
	for _, d := range s.current().Unread {
		if now.Sub(call.TimeOf(d.GetAtMillis())) < alarmFor {
			all = append(all, decided(d))
		}
	}
	return all
}

func decided(d *nodepb.StandInDecision) error {
	return message.New("superior.decided", "person", d.GetStandIn(), "act", d.GetMethod(), "id", d.GetReview())
}

// Due reminds the caller of the stand-in's decisions, and of the appointments of before a recovery.
func (s *Service) Due(ctx context.Context) (items []*nodepb.DueItem) {
	for _, d := range s.unreadBy(rpc.CallerOf(ctx).Subject.Account) {
		items = append(items, call.Remind(&nodepb.DueItem{Kind: "stand-in", Subject: d.GetReview(), SinceMillis: d.GetAtMillis()}, decided(d)))
	}
	a := s.current().Appointed
	if a.GetSerial() != s.c.Serial && (a.GetAuditor() != nil || a.GetStandIn() != nil) && s.c.Accounts.Staffing() == account.Small {
		items = append(items, call.Remind(&nodepb.DueItem{Kind: "appointment", Subject: s.c.Centre}, message.New("superior.appoint_again")))
	}
	return items
}

// AppointmentsServer answers this centre's officers.
type AppointmentsServer struct {
	nodepb.UnimplementedAppointmentsServer
	*Service
	Referrals Referrals
}

// Referrals are the reviews as the stand-in meets them.
type Referrals interface {
	Refer(context.Context, *nodepb.ReferRequest) (*nodepb.Review, error)
	Referred() []*nodepb.Review
	DecideAsCaller(context.Context, *nodepb.DecideReviewRequest) (*nodepb.Review, error)
}

// Show implements [nodepb.AppointmentsServer].
func (s AppointmentsServer) Show(ctx context.Context, req *nodepb.ShowAppointmentsRequest) (_ *nodepb.AppointmentsReply, err error) {
	if err := call.RequireOwnCentre(ctx, s.c.Centre); err != nil {
		return nil, err
	}
	reply := &nodepb.AppointmentsReply{
		Appointed: s.current().Appointed, InForce: s.inForce() != nil, Unread: s.unreadBy(rpc.CallerOf(ctx).Subject.Account),
	}
	if req.GetWithOfficers() {
		reply.Officers, err = s.Officers(ctx)
	}
	return reply, err
}

// Appoint implements [nodepb.AppointmentsServer].
func (s AppointmentsServer) Appoint(ctx context.Context, req *nodepb.AppointRequest) (*nodepb.AppointmentsReply, error) {
	old := s.current().Appointed
	next, err := s.next(ctx, req)
	if err != nil {
		return nil, err
	}
	if err := s.replaceAppointed(old, next); err != nil {
		return nil, err
	}
	s.Report(ctx)
	return &nodepb.AppointmentsReply{Appointed: next, InForce: true}, nil
}

func (s *Service) replaceAppointed(old, next *nodepb.Appointed) error {
	return s.change(func(st *state) error {
		if st.Appointed != old {
			return message.New("superior.changed").Wrap(rpc.ErrState)
		}
		st.Appointed = next
		return nil
	})
}

// Refer implements [nodepb.AppointmentsServer].
func (s AppointmentsServer) Refer(ctx context.Context, req *nodepb.ReferRequest) (*nodepb.Review, error) {
	if err := call.RequireOwnCentre(ctx, s.c.Centre); err != nil {
		return nil, err
	}
	defer s.Report(ctx)
	return s.Referrals.Refer(ctx, req)
}

// Acknowledge implements [nodepb.AppointmentsServer]. It also drops what only closed accounts have not read.
func (s AppointmentsServer) Acknowledge(ctx context.Context, req *nodepb.AcknowledgeRequest) (*nodepb.AppointmentsReply, error) {
	if err := call.RequireOwnCentre(ctx, s.c.Centre); err != nil {
		return nil, err
	}
	err := s.change(func(st *state) error {
		var left []*nodepb.StandInDecision
		for _, d := range st.Unread {
			d = proto.CloneOf(d)
			d.UnreadBy = slices.DeleteFunc(d.UnreadBy, func(name string) bool {
				a, _ := s.c.Accounts.Get(name)
				return a.Closed || d.GetReview() == req.GetId() && name == rpc.CallerOf(ctx).Subject.Account
			})
			if len(d.GetUnreadBy()) > 0 {
				left = append(left, d)
			}
		}
		st.Unread = left
		return nil
	})
	if err != nil {
		return nil, err
	}
	return s.Show(ctx, nil)
}
