package console

import (
	"net/http"
	"slices"

	"dengbei/node/nodepb"
)

// hasDuty reports whether the person has a page by what she does for a lower centre, whatever her role.
func (c *console) hasDuty(path string) bool {
	return slices.ContainsFunc(c.me.GetDuties(), func(d *nodepb.Duty) bool {
		return path == "audit" && d.GetAuditor() || path == "reviews" && d.GetStandIn()
	})
}

// dutiesDue lists what lower centres wait for. Each referred review has a row, which [console.withReviews] fills in.
func (c *console) dutiesDue(v *visit) (all []inboxEntry) {
	for _, d := range c.me.GetDuties() {
		add := func(due bool, u urgency, key, page string) {
			if due {
				all = append(all, inboxEntry{Kind: "duty", What: v.l.text(key), About: []string{d.GetCentre()}, Page: page, urgency: u})
			}
		}
		for range d.GetReviews() {
			add(true, task, "duty.reviews", "reviews")
			all[len(all)-1].Centre = d.GetCentre()
		}
		add(d.GetAlarms() > 0, warning, "duty.alarms", "audit?centre="+d.GetCentre())
		add(d.GetShare() == "ready" && !d.GetRecovering(), task, "duty.share_ready", "share")
		add(d.GetShare() == "untried" && !d.GetRecovering(), task, "duty.share_untried", "share")
		add(d.GetShare() != "" && d.GetRecovering(), critical, "duty.share_wanted", "share")
	}
	return all
}

// referred returns the reviews that lower centres have referred to the person. It asks only those that have reported some, and one that
// is away hides nothing else.
func (c *console) referred(v *visit) (all []inboxEntry) {
	for _, d := range c.me.GetDuties() {
		if d.GetReviews() == 0 {
			continue
		}
		list, err := c.Duties.Reviews(v.ctx, &nodepb.DutyRequest{Centre: d.GetCentre()})
		if err != nil {
			all = append(all, inboxEntry{Kind: "failure", What: v.l.text("duty.reviews"), About: []string{d.GetCentre()}, Notes: []*nodepb.DueItem{failureOf(err)}})
		}
		for _, r := range list.GetReviews() {
			all = append(all, c.reviewEntry(v, r, d.GetCentre()))
		}
	}
	return all
}

// decideReferred shows the outcome without a redirect, for it may have a code that is shown only once.
func (c *console) decideReferred(v *visit) error {
	r, err := c.Duties.Decide(v.ctx, &nodepb.DutyRequest{
		Centre: v.value("centre"), Id: v.value("id"), Approve: v.value("verdict") == "approve", Reason: v.value("reason"), Confirmed: v.r.Form["confirmed"],
	})
	if r.GetCode() != "" {
		r.PreparedBy += "@" + v.value("centre")
		return c.show(v, "review-code", r, err)
	}
	if err != nil {
		return c.refusedInInbox(v, "Duties/Decide", "reviews", err)
	}
	if c.me, err = c.Accounts.Me(v.ctx, &nodepb.MeRequest{WithFeatures: true}); err != nil { // her duties have changed
		return err
	}
	return c.showInbox(v, formView(v, "reviews"), []inboxEntry{c.reviewEntry(v, r, v.value("centre"))}, nil)
}

// lowerAlarms are the incidents about security at a centre that the person audits.
type lowerAlarms struct {
	Centre string
	Kinds  []alarmsOfKind
	Why    problem
}

func (c *console) lowerAlarms(v *visit) (all []lowerAlarms) {
	for _, d := range c.me.GetDuties() {
		if d.GetAlarms() > 0 {
			r, err := c.Duties.Alarms(v.ctx, &nodepb.DutyRequest{Centre: d.GetCentre()})
			x := lowerAlarms{Centre: d.GetCentre(), Kinds: byKind(r.GetAlarms())}
			if err != nil {
				x.Why = problemOf(err)
			}
			all = append(all, x)
		}
	}
	return all
}

func (c *console) acknowledgeLower(v *visit) error {
	_, err := c.Duties.Acknowledge(v.ctx, &nodepb.DutyRequest{Centre: v.value("centre"), Id: v.value("id")})
	if err == nil {
		v.sending()
		http.Redirect(v.w, v.r, c.path("audit")+"?centre="+v.value("centre"), http.StatusSeeOther)
	}
	return err
}
