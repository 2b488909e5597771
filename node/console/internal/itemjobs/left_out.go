package itemjobs

import (
	"net/url"

	"dengbei/node/console/internal/routine"
	"dengbei/node/console/internal/widget"
	"dengbei/node/nodepb"
	"dengbei/registry/item"
)

// leftOutChoices is how many items the form offers one by one. Others are reached from their own pages.
const leftOutChoices = 200

func leftOutJobs() []routine.Job {
	return []routine.Job{routine.FormJob("records/withdraw", "Amendments/Withdraw", "item withdraw ITEM", withdrawLeftOut)}
}

// withdrawLeftOut is about a superseded record, or about one of its items.
func withdrawLeftOut(r routine.Builder) error {
	req := &nodepb.WithdrawLeftOutRequest{Number: r.ID()}
	var ticked []string
	if id, err := item.ParseID(r.ID()); err == nil {
		req.Number, ticked = id.Record, []string{r.ID()}
	}
	r.Page().Back = "records/" + url.PathEscape(req.GetNumber())

	items, more, err := leftOutItems(r, len(ticked) > 0)
	if err != nil {
		return err
	}
	s := r.Section("")
	if r.Fact(s, "column.number", req.GetNumber()); more {
		s.Text = []string{r.Text("amendment.unlisted")}
	}

	var choices []routine.Choice
	for _, it := range items {
		choices = append(choices, routine.Choice{Value: it.GetId(), Text: it.GetTitle(), Note: it.GetCode(), Href: "items/" + it.GetId()})
	}
	f := r.Form()
	req.Items = f.Several("left_out_items", ticked, choices)
	if len(ticked) == 0 && f.Check("left_out_all", false) {
		req.Items, req.All = nil, true
	}
	f.Want(req.GetAll() || len(req.GetItems()) > 0, "form.required")
	if req.Reason = f.Text("reason", "", widget.Required); !f.Accepted() {
		return nil
	}
	return r.Done(r.Amendments.Withdraw(r.Ctx, req))
}

// leftOutItems returns the items that the form offers, and whether the record may have more.
func leftOutItems(r routine.Builder, one bool) (items []*nodepb.Item, more bool, _ error) {
	if one {
		it, err := r.Items.Show(r.Ctx, &nodepb.ShowItemRequest{Id: r.ID()})
		return []*nodepb.Item{it}, false, err
	}

	page, err := r.ItemSearch.List(r.Ctx, &nodepb.ListItemsRequest{Record: r.ID(), Limit: 1000})
	for _, hit := range page.GetHits() {
		if hit.GetItem().GetLeftOutBy() != "" {
			items = append(items, hit.GetItem())
		}
	}
	more = len(items) > leftOutChoices || page.GetNext() != "" || page.GetCoverage().GetIncomplete()
	return items[:min(len(items), leftOutChoices)], more, err
}
