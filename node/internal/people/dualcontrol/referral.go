package dualcontrol

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"dengbei/node/identity"
	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
	"dengbei/node/officer/review"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
)

const maxReferralReasonBytes = 1000

// Refer asks the stand-in to decide on a review. For the second step of a procedure it makes one, whose approval takes that step in the
// approver's name: the procedure itself then checks that two people took part.
func (s *Service) Refer(ctx context.Context, req *nodepb.ReferRequest) (*nodepb.Review, error) {
	caller := rpc.CallerOf(ctx).Subject
	to := review.Referral{To: s.cfg.StandIn(), By: caller.Account, Reason: strings.TrimSpace(req.GetReason())}
	switch {
	case to.To == "":
		return nil, message.New("superior.no_stand_in").Wrap(rpc.ErrState)
	case to.Reason == "":
		return nil, message.New("decision.no_reason").Wrap(rpc.ErrInvalid)
	case len(to.Reason) > maxReferralReasonBytes:
		return nil, fmt.Errorf("reason of %d bytes, at most %d: %w", len(to.Reason), maxReferralReasonBytes, rpc.ErrInvalid)
	}
	r, err := s.cfg.Store.Get(req.GetId(), time.Now())
	if req.GetKind() != "review" {
		r, err = s.prepareSecondStep(ctx, req)
	}
	if err != nil {
		return nil, err
	}
	if !concerns(r, caller) {
		return nil, fmt.Errorf("review %s: %w", r.ID, review.ErrUnknown)
	}
	if favours(r, to.To) {
		return nil, message.New("superior.own_matter").Wrap(rpc.ErrState)
	}
	to.SentenceZh, to.SentenceEn = r.Referral.SentenceZh, r.Referral.SentenceEn
	if r, err = s.cfg.Store.Refer(r.ID, to, time.Now()); err != nil {
		return nil, err
	}
	return s.view(r), nil
}

// favours reports whether a review would give the stand-in a share, or have her choose her own duties or her auditor.
func favours(r review.Review, standIn string) bool {
	request, err := decode(r.Call)
	split, _ := request.(interface{ GetHolders() []string })
	return err != nil || access.Full(r.Method) == nodepb.Appointments_Appoint_FullMethodName ||
		split != nil && slices.Contains(split.GetHolders(), standIn)
}

// Referred returns the open reviews that were referred to the present stand-in.
func (s *Service) Referred() (all []*nodepb.Review) {
	standIn := s.cfg.StandIn()
	for _, r := range s.cfg.Store.List(time.Now()) {
		if standIn != "" && r.Referral.To == standIn && r.Open() && len(all) < call.DefaultPageSize {
			all = append(all, s.view(r))
		}
	}
	return all
}

// admitStandIn refuses an officer of another centre, unless the review was referred to her. Then it tells the officers.
func (s *Service) admitStandIn(r review.Review, caller identity.Subject, approve bool) error {
	if id := s.accountOf(caller); id != r.Referral.To || id != s.cfg.StandIn() {
		return fmt.Errorf("review %.12q: %w", r.ID, review.ErrUnknown)
	}
	if !r.Open() || approve && r.State == review.Approved && !r.Direct() {
		return nil // nothing will change
	}
	return s.cfg.Tell(r, approve)
}

// isSecondStep reports whether a review runs as its approver, not as its preparer.
func isSecondStep(r review.Review) bool { return r.Referral.SentenceEn != "" }

func (s *Service) prepareSecondStep(ctx context.Context, req *nodepb.ReferRequest) (r review.Review, _ error) {
	step, err := findSecondStep(ctx, localConn{handlers: s.cfg.Handlers()}, req.GetKind(), req.GetId())
	if err != nil {
		return r, err
	}
	if !step.waits {
		return r, message.New("superior.nothing_prepared").Wrap(rpc.ErrState)
	}
	r.Act = review.Act{By: rpc.CallerOf(ctx).Subject.Account, Method: access.Short(step.method), Request: review.Describe(step.request)}
	say := func(lang string) string {
		w := writer{texts: catalogue()[lang], centre: s.cfg.Centre, name: s.cfg.Name}
		text := w.texts[r.Method]
		if u, ok := step.prepared.(*nodepb.Use); ok && len(u.GetRestrictedNumbers()) > 0 { // a stand-in cannot open the request's page
			text += w.texts["space"] + w.texts[r.Method+" restricted_numbers"]
		}
		if u, ok := step.prepared.(*nodepb.Use); ok && u.GetMoreRestricted() {
			text += w.texts["space"] + w.texts[r.Method+" more_restricted"]
		}
		if u, ok := step.prepared.(*nodepb.Use); ok {
			for _, field := range pagesToLookAt(u) {
				text += w.texts["space"] + w.texts[r.Method+" "+field]
			}
		}
		return w.fill(text, step.prepared.ProtoReflect(), map[string]bool{})
	}
	r.Referral = review.Referral{SentenceZh: say("zh-CN"), SentenceEn: say("en")}
	if r.Call, err = encode(step.request); err != nil {
		return r, err
	}
	if r, err = s.cfg.Store.Begin(r, false, func(string) bool { return false }, time.Now()); errors.Is(err, review.ErrWaits) {
		return r, nil
	}
	return r, err
}

// secondStep is the call that ends a procedure with a second step of its own.
type secondStep struct {
	method            string
	request, prepared proto.Message // the sentence of the method is filled from prepared
	waits             bool
}

func findSecondStep(ctx context.Context, c localConn, kind, id string) (secondStep, error) {
	switch kind {
	case "appraisal":
		d, err := nodepb.NewDisposalsClient(c).Show(ctx, &nodepb.ShowDisposalRequest{Id: id})
		request := &nodepb.DecideDisposalRequest{Id: d.GetId()}
		return secondStep{nodepb.Disposals_Approve_FullMethodName, request, d, d.GetState() == "prepared"}, err
	case "purge":
		p, err := nodepb.NewPurgesClient(c).Show(ctx, &nodepb.ShowPurgeRequest{Number: id})
		request := &nodepb.ApprovePurgeRequest{Number: p.GetNumber(), Id: p.GetId()}
		return secondStep{nodepb.Purges_Approve_FullMethodName, request, p, p.GetState() == "blocked"}, err
	case "cancellation":
		r, err := nodepb.NewRecordsClient(c).Show(ctx, &nodepb.ShowRecordRequest{Number: id})
		request := &nodepb.CancelRequest{Number: r.GetRecord().GetNumber(), Seed: r.GetRecord().GetCancellation().GetSeed()}
		return secondStep{nodepb.Records_Cancel_FullMethodName, request, r, r.GetCancellation() != nil && r.GetState() != "cancelled"}, err
	case "use":
		u, err := nodepb.NewUsesClient(c).Show(ctx, &nodepb.ShowUseRequest{Id: id})
		request := &nodepb.DecideUseRequest{Id: u.GetId(), Approve: true}
		return secondStep{nodepb.Uses_Decide_FullMethodName, request, u, u.GetState() == "open"}, err
	case "protection":
		p, err := nodepb.NewPlacementClient(c).Protection(ctx, &nodepb.ProtectionRequest{})
		request := &nodepb.DecideProtectionRequest{Id: p.GetPrepared().GetId()}
		return secondStep{nodepb.Placement_Decide_FullMethodName, request, p.GetPrepared(), p.GetPrepared() != nil}, err
	case "removal":
		all, err := nodepb.NewNetworkClient(c).Members(ctx, &nodepb.MembersRequest{})
		for _, x := range append(all.GetMembers(), all.GetBeingReplaced()...) {
			m := x.GetMember()
			prepared := m.GetRemoval() != nil && registry.Active(m) || m.GetRemoval().GetReplaced()
			if prepared && (m.GetCode() == id || x.GetServerId() == id) {
				request := &nodepb.RemoveRequest{Code: m.GetCode(), Id: m.GetRemoval().GetId()}
				return secondStep{nodepb.Network_Remove_FullMethodName, request, m.GetRemoval(), true}, nil
			}
		}
		return secondStep{}, err
	}
	return secondStep{}, fmt.Errorf("kind %.20q: want review, appraisal, purge, cancellation, use, protection or removal: %w", kind, rpc.ErrInvalid)
}

// localConn calls this node's handlers with the roles of the caller.
type localConn struct {
	grpc.ClientConnInterface // streams are not used
	handlers                 Handlers
}

// Invoke implements [grpc.ClientConnInterface].
func (c localConn) Invoke(ctx context.Context, method string, request, reply any, _ ...grpc.CallOption) error {
	if caller := rpc.CallerOf(ctx).Subject; !access.Allowed(method, caller.Roles) {
		return message.New("account.wrong_role", "name", caller.String(), "method", method, "roles", access.Roles(method)).Wrap(rpc.ErrDenied)
	}
	answer, err := c.handlers[method](ctx, request.(proto.Message))
	if err == nil {
		proto.Merge(reply.(proto.Message), answer)
	}
	return err
}

// pagesToLookAt names those fields of a request that ask for a look at some pages or records.
func pagesToLookAt(u *nodepb.Use) (fields []string) {
	if len(u.GetUnsearched()) > 0 {
		fields = append(fields, "unsearched")
	}
	if len(u.GetUncheckedItems()) > 0 {
		fields = append(fields, "unchecked_items")
	}
	if len(u.GetScanEndedItems()) > 0 {
		fields = append(fields, "scan_ended_items")
	}
	if len(u.GetEnded()) > 0 {
		fields = append(fields, "ended")
	}
	return fields
}
