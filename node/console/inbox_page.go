package console

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"dengbei/node/console/internal/menu"
	"dengbei/node/nodepb"
)

// inboxPage is the inbox, or a view of it that also has what is decided or for colleagues.
type inboxPage struct {
	View     string // its path
	Entries  []inboxEntry
	Outcomes []inboxEntry // of the decision that has led here
	Refusal  problem      // of what was sent from a row that is gone
	Next     string       // continues the reviews
	Rules    []*nodepb.Notification
	Views    []menu.Link
	Live     bool
}

func (c *console) due(v *visit) error     { return c.showInbox(v, "due", nil, nil) }
func (c *console) reviews(v *visit) error { return c.showInbox(v, "reviews", nil, nil) }
func (c *console) alarms(v *visit) error  { return c.showInbox(v, "alarms", nil, nil) }

// showInbox shows a view, with the outcome of a decision or the refusal of a form if there is one.
func (c *console) showInbox(v *visit, view string, outcomes []inboxEntry, refusal error) (err error) {
	p, code := inboxPage{View: view, Outcomes: outcomes, Live: view == "due" && v.r.Method == http.MethodGet}, http.StatusOK
	switch view {
	case "reviews":
		p.Entries, p.Next, err = c.reviewEntries(v)
	case "alarms":
		p.Entries, p.Rules, err = c.alarmEntries(v)
	default:
		p.Entries = c.inbox(v)
	}
	if id := v.value("decided"); id != "" && err == nil && !slices.ContainsFunc(p.Entries, func(e inboxEntry) bool { return e.Review.GetId() == id }) {
		var r *nodepb.Review
		r, err = c.review(v, id) // it would vanish without showing its outcome
		p.Outcomes = []inboxEntry{c.reviewEntry(v, r, "")}
	}
	if err != nil {
		return err
	}
	if refusal != nil {
		code, _ = classify(refusal)
		id := cmp.Or(v.part("id"), v.value("id"))
		if i := slices.IndexFunc(p.Entries, func(e inboxEntry) bool { return id != "" && e.Review.GetId() == id }); i >= 0 {
			p.Entries[i].Refusal = problemOf(refusal)
		} else {
			p.Refusal = problemOf(refusal)
		}
	}
	for _, link := range []menu.Link{{Path: "due", Key: "inbox.mine"}, {Path: "reviews", Key: "menu.reviews"}, {Path: "alarms", Key: "menu.alarms"}} {
		if link.Current = link.Path == view; c.hasDuty(link.Path) || c.opens(link.Path) {
			p.Views = append(p.Views, link)
		}
	}
	c.render(v, code, "inbox", p)
	return nil
}

// formView returns the view to which a form of the inbox leads back: its own, unless it was sent from the inbox or the overview.
func formView(v *visit, own string) string {
	if v.value("from") == "due" {
		return "due"
	}
	return own
}

// refusedInInbox shows why a form was refused in the view that it was sent from, unless the person may not send it at all.
func (c *console) refusedInInbox(v *visit, method, view string, err error) error {
	if !c.may(method) || c.me.GetVisitor() || !c.opens(view) && !c.hasDuty(view) {
		return err
	}
	return c.showInbox(v, formView(v, view), nil, err)
}

// alarmEntries returns the rows of all alarms, and the rules by which people are notified of them.
func (c *console) alarmEntries(v *visit) ([]inboxEntry, []*nodepb.Notification, error) {
	r, err := c.Operation.Alarms(v.ctx, &nodepb.AlarmsRequest{})
	if err != nil {
		return nil, nil, err
	}
	all, _ := c.entries(v.ctx, v, c.Inbox.List)
	return slices.DeleteFunc(all, func(e inboxEntry) bool { return e.Alarm.Kind == "" && e.Kind != "failure" }), r.GetNotifications(), nil
}

func (c *console) acknowledge(v *visit) error {
	g := c.gather(v)
	for id := range strings.SplitSeq(v.value("ids"), " ") {
		need(g, c.Operation.Acknowledge, &nodepb.AcknowledgeRequest{Id: id})
	}
	if g.err != nil {
		return c.refusedInInbox(v, "Operation/Acknowledge", "alarms", g.err)
	}
	return c.then(v, nil, formView(v, "alarms"))
}
