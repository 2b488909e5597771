package retrieval

import (
	"context"
	"slices"

	"dengbei/node/identity"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/use"
	"dengbei/registry"
	"dengbei/registry/item"
)

// maxRecordsRead is in how many records the items of a wide request are looked at.
const maxRecordsRead = 200

// describeLabels tells the approver of a request in which records it covers a restricted item. What cannot be read counts as restricted.
// [Service.describeItems] has run.
func (s *Service) describeLabels(ctx context.Context, v *nodepb.Use) {
	if v.GetState() != "open" && v.GetState() != "approved" {
		return
	}

	selection := v.GetRequest().GetSelection()
	if len(use.Numbers(selection)) == 0 {
		s.describeWideLabels(ctx, v)
		return
	}
	items := s.presentItems(v)
	for _, number := range use.Numbers(&nodepb.Selection{Numbers: selection.GetNumbers(), Items: items}) {
		restricted := namesRestrictedItem(v, items, number)
		if slices.Contains(selection.GetNumbers(), number) {
			restricted = s.hasRestrictedItem(ctx, number)
		}
		if restricted {
			v.RestrictedNumbers = append(v.RestrictedNumbers, number)
		}
	}
}

// describeWideLabels is for a request for a unit, a fonds, a case or everything. That can cover millions of items, so it looks at the first
// records, and says whether there are more.
func (s *Service) describeWideLabels(ctx context.Context, v *nodepb.Use) {
	const maxNamed = 20
	if v.GetRequest() == nil || rpc.CallerOf(ctx).Subject.Has(identity.Registrant) { // who decides on nothing, and polls
		return
	}

	a := asked{by: v.GetBy(), request: v.GetRequest()}
	found, err := s.selected(ctx, a.grant(), s.ledger.State().Size())
	if err != nil {
		v.MoreRestricted = true
		return
	}

	for i, seq := range found.records {
		rec, err := s.ledger.State().RecordBySeq(seq)
		if err != nil || i == maxRecordsRead || len(v.GetRestrictedNumbers()) == maxNamed {
			v.MoreRestricted = true
			return
		}
		if s.hasRestrictedItem(ctx, rec.GetNumber()) {
			v.RestrictedNumbers = append(v.RestrictedNumbers, rec.GetNumber())
		}
	}
}

func namesRestrictedItem(v *nodepb.Use, items []string, number string) bool {
	return slices.ContainsFunc(items, func(text string) bool {
		if id, err := item.ParseID(text); err != nil || id.Record != number {
			return false
		}
		described := slices.IndexFunc(v.GetItems(), func(x *nodepb.Item) bool { return x.GetId() == text })
		return described < 0 || v.GetItems()[described].GetRestricted()
	})
}

func (s *Service) hasRestrictedItem(ctx context.Context, number string) bool {
	rec, err := s.recordWithItems(ctx, number)
	if err != nil || registry.Blocked(rec) {
		return false // nothing of it is given out
	}

	restricted := false
	note := func(c *itemlist.Current) { restricted = restricted || c.Description.Restricted }
	err = s.lists.EachCurrent(ctx, rec, func(c *itemlist.Current) error { note(c); return nil })
	if itemlist.IsMissing(err) { // as just after its registration
		err = s.lists.EachSubmitted(ctx, rec, note)
	}
	return restricted || err != nil
}
