package routine

import "dengbei/node/nodepb"

func assignRecords(tradeSecrets bool) func(*Request) error {
	return func(r *Request) error {
		e, err := r.unit()
		if err != nil {
			return err
		}
		all, err := r.units()
		if err != nil {
			return err
		}
		f, others, successor := r.form(), unitChoices(all, r.id()), ""
		if ids := e.GetUnit().GetSuccessors(); len(ids) == 1 {
			successor = ids[0]
		}
		req := &nodepb.AssignRecordsRequest{Unit: r.id(), TradeSecrets: tradeSecrets}
		req.To = f.Select("assign_to", successor, required, append(others, Choice{Value: r.id(), Text: unitName(e)}))
		if req.Numbers = f.Lines("assign_numbers", nil, optional); !tradeSecrets {
			req.From = f.Select("assign_from", "", optional, others)
		}
		if req.Reason = f.Text("reason", "", optional); !f.Accepted() {
			return nil
		}
		return r.done(failure(r.Successions.Assign(r.Ctx, req)))
	}
}
