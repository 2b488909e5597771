package routine

import (
	"net/url"

	"dengbei/node/console/internal/widget"
	"dengbei/node/nodepb"
	"dengbei/registry/item"
)

// leftOutChoices is how many items the form offers one by one. Others are reached from their own pages.
const leftOutChoices = 200

func leftOutJobs() []Job {
	return []Job{form("records/withdraw", "Amendments/Withdraw", "item withdraw ITEM", withdrawLeftOut)}
}

// withdrawLeftOut is about a superseded record, or about one of its items.
func withdrawLeftOut(r *Request) error {
	req := &nodepb.WithdrawLeftOutRequest{Number: r.id()}
	var ticked []string
	if id, err := item.ParseID(r.id()); err == nil {
		req.Number, ticked = id.Record, []string{r.id()}
	}
	r.page.Back = "records/" + url.PathEscape(req.GetNumber())

	items, more, err := leftOutItems(r, len(ticked) > 0)
	if err != nil {
		return err
	}
	s := r.section("")
	if r.fact(s, "column.number", req.GetNumber()); more {
		s.Text = []string{r.Text("amendment.unlisted")}
	}

	var choices []Choice
	for _, it := range items {
		choices = append(choices, Choice{Value: it.GetId(), Text: it.GetTitle(), Note: it.GetCode(), Href: "items/" + it.GetId()})
	}
	f := r.form()
	req.Items = f.Several("left_out_items", ticked, choices)
	if len(ticked) == 0 && f.Check("left_out_all", false) {
		req.Items, req.All = nil, true
	}
	f.Want(req.GetAll() || len(req.GetItems()) > 0, "form.required")
	if req.Reason = f.Text("reason", "", widget.Required); !f.Accepted() {
		return nil
	}
	return r.done(failure(r.Amendments.Withdraw(r.Ctx, req)))
}

// leftOutItems returns the items that the form offers, and whether the record may have more.
func leftOutItems(r *Request, one bool) (items []*nodepb.Item, more bool, _ error) {
	if one {
		it, err := r.Items.Show(r.Ctx, &nodepb.ShowItemRequest{Id: r.id()})
		return []*nodepb.Item{it}, false, err
	}

	page, err := r.ItemSearch.List(r.Ctx, &nodepb.ListItemsRequest{Record: r.id(), Limit: 1000})
	for _, hit := range page.GetHits() {
		if hit.GetItem().GetLeftOutBy() != "" {
			items = append(items, hit.GetItem())
		}
	}
	more = len(items) > leftOutChoices || page.GetNext() != "" || page.GetCoverage().GetIncomplete()
	return items[:min(len(items), leftOutChoices)], more, err
}
