package routine

import (
	"dengbei/node/nodepb"
	"dengbei/registry/intake"
)

// putBack tells the staff of a server that was put back how to go on, and what only that server has.
func putBack(r *Request) error {
	reply, err := r.Rollbacks.Show(r.Ctx, &nodepb.RollbackRequest{})
	if err != nil {
		return err
	}
	p := reply.GetPutBack()
	if p == nil {
		r.result(good, r.Text("rollback.none"))
		return nil
	}

	r.result(bad, r.Text("rollback.what", moment(p.GetDetectedAtMillis())), r.Text("rollback.moved"))
	r.section("rollback.steps").Text = []string{
		r.Text("rollback.print"), r.Text("rollback.switch_off"), r.Text("rollback.declare"), r.Text("rollback.again"),
	}

	empty := "rollback.no_records"
	if !p.GetCompared() {
		empty = "rollback.not_compared"
	}
	records := r.table("rollback.records", empty, "later.record", "recovered.submission", "rollback.unit", "later.at")
	for _, e := range p.GetRecords() {
		records.row(text(e.GetObject()), text(intake.ReceiptNumber(e.GetSubmission())), text(r.Name(e.GetActor())), text(moment(e.GetAtMillis())))
	}
	if len(records.Rows) > 0 {
		records.Text = []string{r.Text("rollback.recall")}
	}

	submissions := r.table("rollback.submissions", "rollback.no_submissions", "recovered.submission", "rollback.unit", "later.at")
	for _, e := range p.GetSubmissions() {
		submissions.row(text(intake.ReceiptNumber(e.GetObject())), text(r.Name(e.GetActor())), text(moment(e.GetAtMillis())))
	}
	listRestrictions(r, p.GetRestrictions())

	if p.GetMore() {
		r.section("").Text = []string{r.Text("rollback.more")}
	}
	return nil
}

func listRestrictions(r *Request, entries []*nodepb.LostEntry) {
	names := map[string]string{
		"Purges/Block": "later.block", "Purges/Approve": "later.purge", "Disposals/Hold": "later.hold",
		"Disposals/Stop": "rollback.stop", "Guards/Stop": "rollback.stop", "Openings/Withdraw": "rollback.closing",
		"Browsers/Revoke": "rollback.browser", "Network/AddRegistrant": "rollback.credential", "Corrections/Correct": "later.correction",
		"Accounts/Suspend": "rollback.account", "Accounts/Close": "rollback.account",
	}

	s := r.table("rollback.restrictions", "rollback.no_submissions", "later.subject", "later.decision", "later.by", "later.at")
	for _, e := range entries {
		decision := e.GetAction()
		if key := names[decision]; key != "" {
			decision = r.Text(key)
		}
		s.row(text(e.GetObject()), text(decision), text(r.Name(e.GetActor())), text(moment(e.GetAtMillis())))
	}
	if len(entries) > 0 {
		s.Text = []string{r.Text("rollback.restrict_again")}
	}
}
