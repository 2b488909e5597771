package routine

import (
	"dengbei/node/nodepb"
)

func laterDecisions(r *Request) error {
	reply, err := r.LaterDecisions.Show(r.Ctx, &nodepb.ShowLaterDecisionsRequest{})
	if err != nil {
		return err
	}
	if reply.GetRecoveries() == 0 {
		r.result(good, r.Text("later.none"))
		return nil
	}

	s := r.section("")
	s.Mood, s.Text = look, []string{r.Text("later.missing", moment(reply.GetSinceMillis()), moment(reply.GetUntilMillis()))}
	if reply.GetRestricted() {
		s.Text = append(s.Text, r.Text("later.restricted"))
	}
	s.Text = append(s.Text, r.Text("later.how"))
	for _, page := range []string{"records", "disposals", "openings"} {
		s.Actions = append(s.Actions, Link{Text: r.Text("later." + page), Href: page, Plain: true})
	}

	s = r.table("later.logged", "later.not_logged", "later.at", "later.by", "later.decision", "later.record")
	s.Text = []string{r.Text("later.incomplete")}
	for _, e := range reply.GetLogged() {
		s.row(text(moment(e.GetAtMillis())), text(r.Name(e.GetActor())), text(r.word("later", e.GetAction())), r.record(e.GetObject(), ""))
	}

	f := r.form()
	f.Confirm("entered")
	if !f.Accepted() {
		return nil
	}
	return r.done(failure(r.LaterDecisions.Confirm(r.Ctx, &nodepb.ConfirmLaterDecisionsRequest{Recoveries: reply.GetRecoveries()})))
}
