package routine

import (
	"slices"
	"strings"

	"dengbei/node/nodepb"
)

// withheld says why a server gives nothing out, and takes an officer's word that it was not put back.
func withheld(r *Request) error {
	reply, err := r.Rollbacks.Show(r.Ctx, &nodepb.RollbackRequest{})
	if err != nil {
		return err
	}

	switch {
	case reply.GetPutBack() != nil:
		r.result(bad, r.Text("withheld.put_back")).Actions = r.links("", "members/put-back")
		return nil
	case reply.GetDiverged():
		r.result(bad, r.Text("withheld.diverged")).Actions = r.links("", "members/restrict")
		return nil
	case !reply.GetUnconfirmed():
		r.result(good, r.Text("withheld.none"))
		return nil
	}

	s := r.section("")
	s.Mood, s.Actions = look, r.links("", "members/connections", "members/restrict")
	if witness, _, _ := strings.Cut(reply.GetSeenLaterBy(), "-"); witness != "" {
		s.Mood, s.Text = bad, []string{r.Text("withheld.seen_later", r.Centre(witness))}
	}
	if since := reply.GetAbsentSinceMillis(); since != 0 {
		s.Text = append(s.Text, r.Text("withheld.absent", moment(since)))
	}

	alarms, err := r.Operation.Alarms(r.Ctx, &nodepb.AlarmsRequest{})
	if err != nil {
		return err
	}
	if slices.ContainsFunc(alarms.GetAlarms(), func(a *nodepb.Alarm) bool { return a.GetKind() == "diverged" }) {
		s.Mood, s.Text = bad, slices.Insert(s.Text, 0, r.Text("withheld.contradicted"))
	}

	f := r.form()
	if reply.GetUnwitnessed() {
		why := r.Text("withheld.unwitnessed")
		if reply.GetContradictedByPaper() {
			s.Mood, why = bad, r.Text("withheld.other_paper")
		}
		s.Text = append(s.Text, why, r.Text("withheld.find_out"), r.Text("withheld.numbers"))
		f.Submit = r.Text("withheld.go_on")
		f.Confirm("nothing_lost")
	} else {
		s.Text = append(s.Text, r.Text("withheld.why"), r.Text("withheld.wait"), r.Text("withheld.ask"))
		f.Submit = r.Text("withheld.rule_out")
		f.Confirm("not_put_back")
	}

	if !f.Accepted() {
		return nil
	}
	r.page.Back = "due"
	return r.done(failure(r.Rollbacks.RuleOut(r.Ctx, &nodepb.RuleOutRollbackRequest{})))
}

// restrictByNumber blocks or holds a record whose page the server does not show.
func restrictByNumber(r *Request) error {
	f := r.form()
	number := f.Text("restricted_number", "", required)
	choices := []Choice{{Value: "block", Text: r.Text("later.block")}, {Value: "hold", Text: r.Text("later.hold")}}
	kind := f.Select("restriction", "", required, choices)
	reason := f.Text("reason", "", required)
	if !f.Accepted() {
		return nil
	}

	r.page.Back = "due"
	if kind == "hold" {
		return r.restricted(r.Disposals.Hold(r.Ctx, &nodepb.HoldRecordRequest{Number: number, Reason: reason}))
	}
	return r.restricted(r.Purges.Block(r.Ctx, &nodepb.BlockRecordRequest{Number: number, Reason: reason}))
}
