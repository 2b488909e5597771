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

// dutiesDue lists what lower centres wait for.
func (c *console) dutiesDue(v *visit) (items []dueItem) {
	for _, d := range c.me.GetDuties() {
		add := func(due bool, count uint32, key, page string) {
			if due {
				items = append(items, dueItem{&nodepb.DueItem{Subject: d.GetCentre(), Count: count}, v.l.text(key), c.prefix + page, false})
			}
		}
		add(d.GetReviews() > 0, d.GetReviews(), "duty.reviews", "reviews")
		add(d.GetAlarms() > 0, d.GetAlarms(), "duty.alarms", "audit?centre="+d.GetCentre())
		add(d.GetShare() == "ready" && !d.GetRecovering(), 0, "duty.share_ready", "share")
		add(d.GetShare() == "untried" && !d.GetRecovering(), 0, "duty.share_untried", "share")
		add(d.GetShare() != "" && d.GetRecovering(), 0, "duty.share_wanted", "share")
	}
	return items
}

// referredReviews are those that a lower centre has referred to the person.
type referredReviews struct {
	Centre  string
	Reviews []*nodepb.Review
	Why     problem // they are not known
}

// referred asks only the centres that have reported some. One that is away hides nothing else.
func (c *console) referred(v *visit) (all []referredReviews) {
	for _, d := range c.me.GetDuties() {
		if d.GetReviews() > 0 {
			r, err := c.Duties.Reviews(v.ctx, &nodepb.DutyRequest{Centre: d.GetCentre()})
			x := referredReviews{Centre: d.GetCentre(), Reviews: r.GetReviews()}
			if err != nil {
				x.Why = problemOf(err)
			}
			all = append(all, x)
		}
	}
	return all
}

// decideReferred shows the outcome without a redirect, for it may have a code that is shown only once.
func (c *console) decideReferred(v *visit) error {
	r, err := c.Duties.Decide(v.ctx, &nodepb.DutyRequest{
		Centre: v.value("centre"), Id: v.value("id"), Approve: v.value("verdict") == "approve", Reason: v.value("reason"),
	})
	if r.GetCode() != "" {
		r.PreparedBy += "@" + v.value("centre")
		return c.show(v, "review-code", r, err)
	}
	return c.show(v, "referred-outcome", referredReviews{Centre: v.value("centre"), Reviews: []*nodepb.Review{r}}, err)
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
