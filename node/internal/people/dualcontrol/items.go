package dualcontrol

import (
	"context"

	"dengbei/node/nodepb"
	"dengbei/node/officer/review"
	"dengbei/node/status/message"
	"dengbei/registry/item"
)

// viewFor is [Service.view] without the descriptions of items that the caller may not know. An auditor lists every review, and a record
// may have been blocked since.
func (s *Service) viewFor(ctx context.Context, r review.Review) *nodepb.Review {
	v, hidden := s.view(r), false
	hide := func(text string, values ...*string) {
		if id, err := item.ParseID(text); err != nil || !s.cfg.MayDescribe(ctx, id) {
			for _, value := range values {
				*value, hidden = item.More, true
			}
		}
	}

	request, _ := decode(r.Call) // a review without its call is of none of these kinds
	switch req := request.(type) {
	case *nodepb.DecideOpeningRequest:
		for _, x := range req.GetItems() {
			hide(x.GetId(), &x.Title)
		}
	case *nodepb.CorrectItemRequest:
		values := []*string{&req.Title}
		for _, c := range req.GetChanges() {
			values = append(values, &c.From, &c.To)
		}
		hide(req.GetId(), values...)
	case *nodepb.TakeOverRequest:
		if r.State == review.Waiting {
			s.addChanges(ctx, v, req)
		}
	}

	if hidden {
		v.Request = review.Describe(request)
		s.describe(v, request)
	}
	return v
}

// addChanges gives the sentences about a take-over a line for each of its first changes.
func (s *Service) addChanges(ctx context.Context, v *nodepb.Review, req *nodepb.TakeOverRequest) {
	req, changes := s.cfg.DescribeTakeOver(ctx, req)
	s.describe(v, req)

	zh, en := catalogue()["zh-CN"]["label.changes"], catalogue()["en"]["label.changes"]
	for _, c := range changes {
		chinese, _ := message.Translator{}.Detail(c)
		v.SentenceZh += "\n" + chinese
		v.SentenceEn += "\n" + c.Text
		v.LinesZh = append(v.LinesZh, &nodepb.ReviewLine{Label: zh, Text: chinese})
		v.LinesEn = append(v.LinesEn, &nodepb.ReviewLine{Label: en, Text: c.Text})
		zh, en = "", ""
	}
}
