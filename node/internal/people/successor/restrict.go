package successor

import (
	"context"
	"slices"
	"strings"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/people/dualcontrol"
	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
	"dengbei/node/officer/account"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

// restricted are the methods that a new successor neither calls nor approves. What only stops something, as a block or a hold does, is open.
var restricted = []string{
	// Deletions, and what leads to them.
	nodepb.Purges_Approve_FullMethodName, nodepb.OfflineSets_Destroy_FullMethodName, nodepb.Losses_GiveUp_FullMethodName,
	nodepb.Disposals_Appraise_FullMethodName, nodepb.Disposals_Approve_FullMethodName, nodepb.Disposals_Release_FullMethodName,
	nodepb.Disposals_Lift_FullMethodName, nodepb.Placement_Prepare_FullMethodName, nodepb.Placement_Decide_FullMethodName,
	nodepb.Records_PrepareCancellation_FullMethodName, nodepb.Records_Cancel_FullMethodName, nodepb.ImportChecks_Cancel_FullMethodName,
	nodepb.Amendments_Withdraw_FullMethodName,

	// The guard, and the members, among which the guardian is chosen.
	nodepb.Guards_TurnOn_FullMethodName, nodepb.Guards_TurnOff_FullMethodName, nodepb.Guards_Decide_FullMethodName,
	nodepb.Guards_Resume_FullMethodName, nodepb.Guards_Revert_FullMethodName,
	nodepb.Network_Invite_FullMethodName, nodepb.Network_PrepareRemoval_FullMethodName, nodepb.Network_Remove_FullMethodName,
	nodepb.Divisions_Import_FullMethodName, nodepb.Divisions_Consent_FullMethodName,
	nodepb.Regions_Describe_FullMethodName, nodepb.Regions_Approve_FullMethodName,
	nodepb.Closures_Offer_FullMethodName, nodepb.Closures_Accept_FullMethodName,

	// Accounts, or the successor would make one without restrictions.
	nodepb.Accounts_Add_FullMethodName, nodepb.Accounts_Reset_FullMethodName, nodepb.Accounts_Limit_FullMethodName,
	nodepb.Accounts_Close_FullMethodName, nodepb.AccountRescue_Link_FullMethodName, nodepb.SingleSignOn_Link_FullMethodName,
	nodepb.Staffing_Change_FullMethodName, nodepb.Staffing_SetRoles_FullMethodName, nodepb.Staffing_Invite_FullMethodName,
	nodepb.Appointments_Appoint_FullMethodName, nodepb.Successors_Enrol_FullMethodName,
	nodepb.Successors_Undo_FullMethodName, nodepb.Successors_Confirm_FullMethodName,
}

// Restrict refuses a call that a replacement rules out. It has to see every call: those that an approval runs too, and without their
// requests those that an officer makes at another centre.
func (s *Service) Restrict(c rpc.Call, now time.Time) error {
	who := c.Caller.Subject
	if !who.Officer() || access.Of(c.Method).Open() {
		return nil
	}

	if who.Code == s.c.Centre {
		if a, _ := s.c.Accounts.Get(who.Account); a.Closed && (!now.Before(a.UndoUntil) || !servesObjecting(c)) {
			return message.New("successor.replaced").Wrap(rpc.ErrDenied)
		}
		if why := s.restriction(who.Account, now); why != nil && s.isRestricted(c, now) {
			return why.Wrap(rpc.ErrState)
		}
	}

	if req, ok := c.Request.(*nodepb.ApprovePurgeRequest); ok {
		return s.checkBlock(c.Caller, req.GetNumber(), now)
	}
	return nil
}

// restriction says why an account is restricted, or returns nil.
func (s *Service) restriction(name string, now time.Time) *message.Message {
	if s.c.Accounts.Contested(name) {
		return message.New("successor.contested")
	}
	until := s.c.Accounts.RestrictedUntil(name)
	if !now.Before(until) {
		return nil
	}

	if slices.ContainsFunc(s.c.Accounts.Replacements(), func(r account.Replacement) bool { return r.Successor == name }) {
		return message.New("successor.restricted", "date", day(until))
	}
	return message.New("successor.unknown_name", "date", day(until))
}

func servesObjecting(c rpc.Call) bool {
	switch req := c.Request.(type) {
	case *nodepb.MeRequest, *nodepb.ShowSuccessorsRequest, *nodepb.ObjectToSuccessorRequest:
		return true
	case *nodepb.RevokeRequest:
		return req.GetId() == "" // she signs out
	}
	return false
}

func (s *Service) isRestricted(c rpc.Call, now time.Time) bool {
	if req, ok := c.Request.(*nodepb.DecideReviewRequest); ok && req.GetApprove() {
		r, _ := s.c.Reviews.Get(req.GetId(), now) // an unknown one is not approved either
		c = dualcontrol.CallOf(r)
	}

	if req, ok := c.Request.(*nodepb.PutAgreementRequest); ok { // a copy may be deleted once its agreement has ended
		return req.GetAgreement().GetEnded() || req.GetAgreement().GetAmends() != ""
	}
	if req, ok := c.Request.(*nodepb.ProposeUnitAgreementRequest); ok { // under a rule of retention, versions are deleted without an appraisal
		return req.GetRetention() != nil
	}
	if req, ok := c.Request.(*nodepb.GiveUpVolumeRequest); ok {
		return req.GetAcceptLoss()
	}
	return slices.Contains(restricted, c.Method)
}

// checkBlock refuses to count a successor's block as the first step of a purge. After an undoing that stays so for whoever enrolled her.
func (s *Service) checkBlock(approver identity.Peer, number string, now time.Time) error {
	var successors []string
	for _, r := range s.c.Accounts.Replacements() {
		if r.Open(now) || s.c.Accounts.Contested(r.Successor) || r.Undone && r.By+"@"+s.c.Centre == call.AccountOf(approver.Subject) {
			successors = append(successors, r.Successor)
		}
	}
	if len(successors) == 0 {
		return nil
	}

	if call.AccountOf(approver.Subject) == s.c.StandIn() {
		approver.Subject.Code = s.c.Centre // as for the approval itself
	}
	ctx, cancel := context.WithTimeout(rpc.WithCaller(context.Background(), approver), time.Minute)
	defer cancel()
	p, err := s.c.ShowPurge(ctx, &nodepb.ShowPurgeRequest{Number: number})
	if err != nil {
		return err
	}

	if name := strings.TrimSuffix(p.GetBlockedBy(), "@"+s.c.Centre); slices.Contains(successors, name) {
		return message.New("successor.blocked_by", "person", name).Wrap(rpc.ErrState)
	}
	return nil
}
