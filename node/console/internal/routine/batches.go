package routine

import (
	"slices"
	"strings"

	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/inspection/fournature"
)

func batchJobs() []Job {
	return []Job{
		form("inspection/batch", "Submissions/Confirm", "submission confirm ID", settleBatch),
		form("decision/batch", "Submissions/Decide", "record accept ID", decideBatch),
	}
}

// batchSize is how many submissions one form lists.
const batchSize = 100

// batch returns the first inspected submissions that fit, in the order of the work.
func (r *Request) batch(fits func(*nodepb.Submission) bool) (all []*nodepb.Submission, _ error) {
	r.page.Menu, r.page.Back = "menu.submissions", "submissions"
	req := &nodepb.ListSubmissionsRequest{State: "inspected", Limit: batchSize, WithChecks: true, WithItems: true}
	for range 10 {
		page, err := r.Submissions.List(r.Ctx, req)
		if err != nil {
			return nil, err
		}
		all = append(all, slices.DeleteFunc(page.GetSubmissions(), func(s *nodepb.Submission) bool { return !fits(s) })...)
		if req.After = page.GetNextAfter(); req.GetAfter() == "" || len(all) >= batchSize {
			break
		}
	}
	if len(all) == 0 {
		r.table("", "batch.none")
	}
	return all[:min(len(all), batchSize)], nil
}

func (r *Request) checkName(id string) string {
	items := fournature.Items()
	if i := slices.IndexFunc(items, func(i fournature.Item) bool { return i.ID == id }); i >= 0 {
		return items[i].Name(r.Lang)
	}
	return id
}

// chooseSubmissions lists each with what is unsettled. One with a finding is not ticked beforehand, and one whose checks have changed
// since it was shown is not taken.
func (r *Request) chooseSubmissions(f *Form, all []*nodepb.Submission) (chosen []*nodepb.Submission) {
	var choices []Choice
	var ticked []string
	for _, s := range all {
		c := Choice{Value: s.GetId(), Text: s.GetTitle(), Href: "submissions/" + s.GetId()}
		c.Note = r.Text("batch.about", r.Name(s.GetRegistrant()), s.GetReceiptNumber(), s.GetFiles())
		if s.GetItems() > 0 {
			c.Note += " · " + r.Text("submission.items", s.GetItems())
		}
		var open, found []string
		for _, u := range s.GetUnsettled() {
			if c.Value += " " + u.GetItem() + u.GetResult(); u.GetRoutine() {
				open = append(open, r.checkName(u.GetItem()))
			} else {
				found = append(found, r.checkName(u.GetItem()))
			}
		}
		if len(open) > 0 {
			c.Note += r.Text("batch.open", r.list(open))
		}
		if len(found) > 0 {
			c.Warning = r.Text("batch.found", r.list(found))
		} else if s.GetReplaces() {
			c.Warning = r.Text("batch.amends")
		} else {
			ticked = append(ticked, c.Value)
		}
		choices = append(choices, c)
	}
	for _, value := range f.Several("submissions", ticked, choices) {
		chosen = append(chosen, first(all, func(s *nodepb.Submission) bool { return strings.HasPrefix(value, s.GetId()) }))
	}
	f.Want(len(chosen) > 0, "form.required")
	return chosen
}

// forEach goes on after a refusal, and then lists what was refused.
func (r *Request) forEach(chosen []*nodepb.Submission, do func(*nodepb.Submission) error) error {
	var refused [][]Cell
	for _, s := range chosen {
		if err := do(s); rpc.Refused(err) || r.Ctx.Err() != nil {
			return err
		} else if err != nil {
			refused = append(refused, []Cell{{Text: s.GetTitle(), Note: s.GetReceiptNumber(), Href: "submissions/" + s.GetId()}, text(r.Explain(err))})
		}
	}
	s := r.result(good, r.Text("batch.done", len(chosen)-len(refused)))
	if s.Actions = r.links("", "inspection/batch", "decision/batch"); len(refused) > 0 {
		s.Mood, s.Columns, s.Rows = look, []string{r.Text("batch.refused"), r.Text("submission.reasons")}, refused
	}
	return nil
}

// settleBatch confirms only routine checks. Whatever has a finding is settled on its own page.
func settleBatch(r *Request) error {
	all, err := r.batch(func(s *nodepb.Submission) bool {
		return slices.ContainsFunc(s.GetUnsettled(), (*nodepb.UnsettledCheck).GetRoutine)
	})
	if len(all) == 0 {
		return err
	}
	var checks []Choice
	for _, s := range all {
		for _, u := range s.GetUnsettled() {
			if c := (Choice{Value: u.GetItem(), Text: r.checkName(u.GetItem())}); u.GetRoutine() && !slices.Contains(checks, c) {
				checks = append(checks, c)
			}
		}
	}
	f := r.form()
	chosen, items := r.chooseSubmissions(f, all), f.Several("checks", nil, checks)
	f.Want(len(items) > 0, "form.required")
	reason := f.Text("grounds", "", required)
	if !f.Accepted() {
		return nil
	}
	return r.forEach(chosen, func(s *nodepb.Submission) (err error) {
		for _, u := range s.GetUnsettled() {
			if err == nil && u.GetRoutine() && slices.Contains(items, u.GetItem()) {
				_, err = r.Submissions.Confirm(r.Ctx, &nodepb.ConfirmRequest{Id: s.GetId(), Item: u.GetItem(), Result: "pass", Reason: reason, OnlyRoutine: true})
			}
		}
		return err
	})
}

func decideBatch(r *Request) error {
	all, err := r.batch(func(*nodepb.Submission) bool { return true })
	if len(all) == 0 {
		return err
	}
	f := r.form()
	chosen := r.chooseSubmissions(f, all)
	req := &nodepb.DecideRequest{Verdict: f.Select("decision", "", required, words(r, "decide", "accept", "return")), RequireAcknowledgement: true}
	req.Acknowledgement = f.Text("acknowledgement", "", optional)
	if reasons := f.Lines("return_reasons", nil, optional); req.GetVerdict() == "return" {
		req.Reasons = reasons
		f.Want(len(reasons) > 0, "form.required")
	}
	if !f.Accepted() {
		return nil
	}
	return r.forEach(chosen, func(s *nodepb.Submission) error {
		req.Id = s.GetId()
		return failure(r.Submissions.Decide(r.Ctx, req))
	})
}
