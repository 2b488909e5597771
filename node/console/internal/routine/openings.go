package routine

import (
	"cmp"
	"io"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"dengbei/node/nodepb"
	"dengbei/node/recipient"
	"dengbei/registry/text/typed"
)

func openingJobs() []Job {
	return []Job{
		form("openings", "Openings/List", "item opening list", listOpenings),
		form("openings/decide", "Openings/Decide", "item opening decide opened ITEM", decideOpenings),
		form("openings/withdraw", "Openings/Withdraw", "item opening withdraw ITEM", withdrawOpenings),
		form("openings/publish", "Openings/Publish", "item opening publish", publishCatalogue),
	}
}

// openings returns the page of items that the query names, and that query. It may name no state.
func (r *Request) openings(state string) (*nodepb.ListOpeningsReply, url.Values, error) {
	req := &nodepb.ListOpeningsRequest{State: cmp.Or(r.value("state"), state), After: r.value("after"), Ids: strings.Fields(r.id())}
	query := url.Values{"state": {req.GetState()}, "after": {req.GetAfter()}, "id": {r.id()}}
	if year, err := strconv.ParseUint(r.value("year"), 10, 16); err == nil {
		req.Year = uint32(year)
		query.Set("year", r.value("year"))
	}

	all, err := r.Openings.List(r.Ctx, req)
	return all, query, err
}

// unitsView is what the unit has said of an item.
func (r *Request) unitsView(x *nodepb.OpeningItem) string {
	said := []string{r.word("opinion", cmp.Or(x.GetOpinion(), "none")), x.GetOpinionReason(), x.GetDisclosure(), x.GetReclassification()}
	return strings.Join(slices.DeleteFunc(said, func(s string) bool { return s == "" }), " · ")
}

func (r *Request) warningsOf(it *nodepb.ReviewedItem) string {
	all := []string{r.listOf("opening_warning", it.GetWarnings())}
	if it.GetUnreadPages() > 0 {
		all = append(all, r.Text("openings.unread_pages", it.GetUnreadPages()))
	}
	return r.list(slices.DeleteFunc(all, func(s string) bool { return s == "" }))
}

func listOpenings(r *Request) error {
	all, query, err := r.openings("due")
	if err != nil {
		return err
	}
	state, next := query.Get("state"), "openings/decide"
	if state == "opened" {
		next = "openings/withdraw"
	}
	if len(all.GetItems()) > 0 {
		r.page.Actions = []Link{{Text: r.Text("job." + next), Href: next + "?" + query.Encode()}}
	}
	r.page.Actions = append(r.page.Actions, r.links("", "openings/publish")...)
	for _, c := range words(r, "opening_state", "due", "early", "opened", "closed") {
		if c.Value != state {
			r.page.Actions = append(r.page.Actions, Link{Text: c.Text, Href: "openings?" + url.Values{"state": {c.Value}, "id": {r.id()}, "year": query["year"]}.Encode(), Plain: true})
		}
	}
	s := r.table("opening_state."+state, "openings.none", "column.title", "catalogue_field.date", "openings.opinion", "openings.warnings")
	for _, x := range all.GetItems() {
		s.row(Cell{Text: x.GetItem().GetTitle(), Note: x.GetCode(), Href: "items/" + x.GetItem().GetId()}, text(x.GetDate()), text(r.unitsView(x)),
			Cell{Text: r.warningsOf(x.GetItem()), Note: x.GetReason()})
	}
	if query.Set("after", all.GetNextAfter()); all.GetNextAfter() != "" {
		s.Actions = []Link{{Text: r.Text("next"), Href: "openings?" + query.Encode()}}
	}
	f := r.form()
	only := typed.Compact(f.Text("opening_only", r.id(), optional))
	year := typed.Compact(f.Text("opening_year", query.Get("year"), optional))
	f.Want(year == "" || len(year) == 4 && strings.Trim(year, "0123456789") == "", "openings.bad_year")
	if f.Submit = r.Text("openings.filter"); f.Accepted() {
		r.page.Redirect = "openings?" + url.Values{"state": {state}, "id": {only}, "year": {year}}.Encode()
	}
	return nil
}

// chooseOpenings begins a form with the items of a page; it returns none if there are no items. One whose warnings have changed since it
// was shown is not taken.
func (r *Request) chooseOpenings(tick bool) (f *Form, chosen []*nodepb.ReviewedItem, _ error) {
	state, named := "due", len(strings.Fields(r.id()))
	if named > 0 { // as when they were ticked in the holdings
		state = ""
	}
	all, query, err := r.openings(state)
	if missing := named - len(all.GetItems()); err == nil && missing > 0 && query.Get("state") == "" {
		s := r.section("")
		s.Mood, s.Text = look, []string{r.Text("openings.left_out", missing)}
	}
	if r.page.Back = "openings?" + query.Encode(); len(all.GetItems()) == 0 {
		r.table("", "openings.none")
		return nil, nil, err
	}
	var choices []Choice
	var ticked []string
	shown := map[string]*nodepb.ReviewedItem{}
	for _, x := range all.GetItems() {
		it := x.GetItem()
		c := Choice{Value: strings.Join(append([]string{it.GetId()}, it.GetWarnings()...), " "), Text: it.GetTitle(), Href: "items/" + it.GetId(),
			Warning: r.warningsOf(it), Note: r.Text("openings.about", x.GetCode(), x.GetDate(), r.unitsView(x))}
		if choices, shown[c.Value] = append(choices, c), it; tick && c.Warning == "" {
			ticked = append(ticked, c.Value)
		}
	}
	f = r.form()
	for _, value := range f.Several("opening_items", ticked, choices) {
		chosen = append(chosen, shown[value])
	}
	f.Want(len(chosen) > 0, "form.required")
	return f, chosen, nil
}

func decideOpenings(r *Request) error {
	f, chosen, err := r.chooseOpenings(true)
	if f == nil {
		return err
	}
	req := &nodepb.DecideOpeningRequest{Items: chosen, Decision: f.Select("decision", "", required, words(r, "opening_decision", "opened", "closed"))}
	if req.Reason = f.Text("reason", "", required); !f.Accepted() {
		return nil
	}
	return r.done(failure(r.Openings.Decide(r.Ctx, req)))
}

func withdrawOpenings(r *Request) error {
	f, chosen, err := r.chooseOpenings(false)
	if f == nil {
		return err
	}
	req := &nodepb.WithdrawOpeningRequest{Reason: f.Text("reason", "", required)}
	for _, it := range chosen {
		req.Ids = append(req.Ids, it.GetId())
	}
	if !f.Accepted() {
		return nil
	}
	reply, err := r.Openings.Withdraw(r.Ctx, req)
	if reply.GetPending() {
		r.result(look, r.Text("openings.stopped", reply.GetItems()))
	} else if err == nil {
		r.result(look, r.Text("openings.withdrawn", reply.GetItems()), r.Text("lead.openings/withdraw")).Actions = r.links("", "openings/publish")
	}
	r.tellIfOnlyHere(reply)
	r.showClosedUses(reply.GetUses())
	return err
}

func publishCatalogue(r *Request) error {
	f, fields := r.form(), words(r, "catalogue_field", "code", "title", "author", "document_number", "date", "year", "fonds", "retention")
	req := &nodepb.PublishCatalogueRequest{Fields: f.Several("catalogue_fields", []string{"code", "title", "date"}, fields), Lang: r.Lang}
	if f.Want(len(req.GetFields()) > 0, "form.required"); !f.Accepted() {
		return nil
	}
	stream, err := r.Openings.Publish(r.Ctx, req)
	if err != nil {
		return err
	}
	return r.Download("catalogue-"+day(now().UnixMilli())+".zip", func(begin func() (io.Writer, error)) error { return recipient.ReceiveFile(stream, begin) })
}
