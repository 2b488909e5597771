package node

import (
	"context"
	"slices"
	"time"

	"dengbei/node/internal/people/dualcontrol"
	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
	"dengbei/node/rpc"
)

type inboxService struct {
	nodepb.UnimplementedInboxServer
	n *Node
}

// List implements [nodepb.InboxServer]. It leaves out what an officer has already put before a second one: the review stands for it.
func (s inboxService) List(ctx context.Context, req *nodepb.DueRequest) (*nodepb.DueReply, error) {
	items, err := s.n.reminders(ctx, req)
	if err != nil {
		return nil, err
	}
	caller, underReview := rpc.CallerOf(ctx), map[string]bool{}
	if caller.Limits.None() && caller.Subject.Officer() {
		items = append(items, s.n.services.Staffing.Due(ctx, time.Now())...)
	}
	for _, r := range s.n.reviews.List(time.Now()) {
		if !r.Open() {
			continue
		}
		underReview[r.Subject], underReview[r.Subject+"-r"], underReview[r.Subject+"@"+s.n.cfg.Centre] = true, true, true

		accepted, _ := dualcontrol.CallOf(r).Request.(*nodepb.AcceptAgreementsRequest)
		for _, a := range accepted.GetAgreements() {
			underReview[a.GetId()] = true
		}
	}
	items = slices.DeleteFunc(items, func(i *nodepb.DueItem) bool {
		return underReview[i.GetSubject()] && slices.Contains([]string{"agreement", "password", "enrolment", "region"}, i.GetKind())
	})
	if !access.Allowed(nodepb.Uses_List_FullMethodName, caller.Subject.Roles) { // the roles that may read every kind of title
		withoutTitles(items)
	}
	return &nodepb.DueReply{Items: items}, nil
}

// Poll implements [nodepb.InboxServer].
func (s inboxService) Poll(ctx context.Context, req *nodepb.DueRequest) (*nodepb.DueReply, error) {
	reply, err := s.List(ctx, req)
	for _, i := range reply.GetItems() {
		i.Title, i.Text, i.Parts = "", "", nil
	}
	return reply, err
}

func withoutTitles(items []*nodepb.DueItem) []*nodepb.DueItem {
	for _, i := range items {
		i.Title = ""
	}
	return items
}
