package routine

import "dengbei/node/nodepb"

// putBack tells the staff of a server that was put back how to go on, and what only that server has.
func putBack(r *Request) error {
	reply, err := r.Rollbacks.Show(r.Ctx, &nodepb.RollbackRequest{})
	if err != nil {
		return err
	}
	p := reply.GetPutBack()
	if p == nil {
		r.result(good, r.Text("put_back.none"))
		return nil
	}

	r.result(bad, r.Text("put_back.what", moment(p.GetDetectedAtMillis())), r.Text("put_back.moved"))
	r.section("put_back.steps").Text = []string{
		r.Text("put_back.print"), r.Text("put_back.switch_off"), r.Text("put_back.declare"), r.Text("put_back.again"),
	}

	empty := "put_back.no_records"
	if !p.GetCompared() {
		empty = "put_back.not_compared"
	}
	records := r.table("put_back.records", empty, "later.record", "put_back.unit", "later.at")
	for _, e := range p.GetRecords() {
		records.Rows = append(records.Rows, []Cell{{Text: e.GetObject()}, {Text: r.Name(e.GetActor())}, {Text: moment(e.GetAtMillis())}})
	}
	if len(records.Rows) > 0 {
		records.Text = []string{r.Text("put_back.recall")}
	}

	submissions := r.table("put_back.submissions", "put_back.no_submissions", "put_back.unit", "later.at")
	for _, e := range p.GetSubmissions() {
		submissions.Rows = append(submissions.Rows, []Cell{{Text: r.Name(e.GetActor())}, {Text: moment(e.GetAtMillis())}})
	}
	if p.GetMore() {
		r.section("").Text = []string{r.Text("put_back.more")}
	}
	return nil
}
