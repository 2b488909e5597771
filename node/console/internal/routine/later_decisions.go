package routine

import (
	"strconv"

	"dengbei/node/console/internal/later"
	"dengbei/node/nodepb"
)

func laterDecisions(r *Request) error {
	skip, _ := strconv.ParseUint(r.value("skip"), 10, 32)
	reply, err := r.LaterDecisions.Show(r.Ctx, &nodepb.ShowLaterDecisionsRequest{Skip: uint32(skip)})
	if err != nil {
		return err
	}
	b := reply.GetBreakIn()
	if reply.GetRecoveries() == 0 && b == nil {
		r.result(good, r.Text("later.none"))
		return nil
	}

	w, f := later.Words{Text: r.Text, Name: r.Name, Note: r.Note, Moment: moment, Record: r.record}, r.form()
	if reply.GetRecoveries() > 0 {
		r.page.Sections = append(r.page.Sections, &Section{Mood: look, Text: w.Missing(reply), Actions: w.Places()})
		s := r.table("later.logged", "later.not_logged", "later.at", "later.by", "later.decision", "later.record")
		s.Text, s.Rows = []string{r.Text("later.incomplete")}, w.Logged(reply.GetLogged())
		f.Confirm("entered")
	}
	if b != nil {
		r.page.Sections = append(r.page.Sections, &Section{Mood: look, Text: w.BreakIn(b), Actions: w.Places()})
		s := r.table("later.decided", "later.not_logged", "later.at", "later.by", "later.decision", "later.subject")
		s.Rows, s.Actions = w.Decided(b), w.Next(b, uint32(skip))
		f.Confirm("checked")
	}

	if !f.Accepted() {
		return nil
	}
	return r.done(failure(r.LaterDecisions.Confirm(r.Ctx, &nodepb.ConfirmLaterDecisionsRequest{Recoveries: reply.GetRecoveries(), BreakIns: b.GetNumber()})))
}
