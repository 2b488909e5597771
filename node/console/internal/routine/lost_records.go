package routine

import "dengbei/node/nodepb"

// lostRecords lists what no centre has, and takes the decision to wait no longer for a holder or a record.
func lostRecords(r *Request) error {
	reply, err := r.Losses.List(r.Ctx, &nodepb.ListLossesRequest{})
	if err != nil {
		return err
	}

	var holders, records []Choice
	for _, code := range reply.GetSilentHolders() {
		r.result(look, r.Text("lost.silent", r.Centre(code)))
		holders = append(holders, Choice{Value: code, Text: r.Centre(code)})
	}
	s := r.table("", "lost.none", "column.number", "column.registrant", "column.state")
	for _, x := range reply.GetRecords() {
		state := r.Text("lost.unregistered")
		if x.GetGivenUpAtMillis() != 0 {
			state = r.Text("lost.given_up", moment(x.GetGivenUpAtMillis()))
		} else if x.GetLostAtMillis() != 0 {
			state = r.Text("lost.since", moment(x.GetLostAtMillis()))
			records = append(records, Choice{Value: x.GetNumber(), Text: x.GetNumber()})
		}
		s.row(r.record(x.GetNumber(), ""), text(r.Name(x.GetUnit())), text(state))
	}
	if len(holders)+len(records) == 0 {
		return nil
	}

	f, req := r.form(), &nodepb.GiveUpRequest{}
	if len(holders) > 0 {
		req.Holders = f.Several("given_up_holders", nil, holders)
	}
	if len(records) > 0 {
		req.Numbers = f.Several("given_up_records", nil, records)
	}
	if req.Reason = f.Text("reason", "", required); !f.Accepted() {
		return nil
	}
	return r.done(failure(r.Losses.GiveUp(r.Ctx, req)))
}
