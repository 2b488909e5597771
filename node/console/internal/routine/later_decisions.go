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
	s.Actions = []Link{
		{Text: r.Text("later.records"), Href: "records", Plain: true},
		{Text: r.Text("later.disposals"), Href: "disposals", Plain: true},
		{Text: r.Text("later.openings"), Href: "openings", Plain: true},
	}

	s = r.table("later.logged", "later.not_logged", "later.at", "later.by", "later.decision", "later.record")
	s.Text = []string{r.Text("later.incomplete")}
	names := map[string]string{"Purges/Block": "later.block", "Purges/Approve": "later.purge", "Disposals/Hold": "later.hold"}
	for _, e := range reply.GetLogged() {
		s.row(text(moment(e.GetAtMillis())), text(r.Name(e.GetActor())), text(r.Text(names[e.GetAction()])), r.record(e.GetObject(), ""))
	}

	f := r.form()
	f.Confirm("entered")
	if !f.Accepted() {
		return nil
	}
	return r.done(failure(r.LaterDecisions.Confirm(r.Ctx, &nodepb.ConfirmLaterDecisionsRequest{Recoveries: reply.GetRecoveries()})))
}
