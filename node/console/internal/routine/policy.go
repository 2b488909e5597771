package routine

import (
	"slices"
	"time"

	"dengbei/node/nodepb"
)

func policyJobs() []Job {
	return []Job{
		view("policy", "Settings/AutoApproval", "policy auto-approve", showPolicy),
		form("policy/sign", "Network/AutoApprove", "policy auto-approve --name NAME", signPolicy),
		form("policy/end", "Network/AutoApprove", "policy auto-approve --name NAME --valid 0s", endPolicy),
	}
}

// acceptable are the results of an inspection that a policy may accept. Each takes those before it.
func acceptable() []string { return []string{"PASS", "MANUAL", "WARN"} }

// policy shows the one in force, and returns it; nil if there is none.
func (r *Request) policy() (*nodepb.AutoApprovalPolicy, error) {
	p, err := r.Settings.AutoApproval(r.Ctx, &nodepb.AutoApprovalRequest{})
	s := r.section("")
	if p.GetUntilMillis() <= time.Now().UnixMilli() {
		s.Text = []string{r.Text("policy.none")}
		return nil, err
	}
	s.Mood = good
	r.fact(s, "field.policy_name", p.GetName())
	if p.GetRegistrant() == "*" {
		r.fact(s, "field.unit", r.Text("policy.all_units"))
	} else {
		r.fact(s, "field.unit", r.unitNamed(p.GetRegistrant()))
	}
	var results []string
	for _, result := range p.GetResults() {
		results = append(results, r.word("result", result))
	}
	r.fact(s, "field.accept", r.list(results))
	r.fact(s, "field.except_batch", p.GetExceptBatch())
	r.fact(s, "people.until", moment(p.GetUntilMillis()))
	return p, nil
}

func showPolicy(r *Request) error {
	p, err := r.policy()
	if r.page.Actions = r.links("", "policy/sign"); p != nil {
		r.page.Actions = append(r.page.Actions, r.links("", "policy/end")...)
	}
	return err
}

func signPolicy(r *Request) error {
	units, err := r.units()
	if err != nil {
		return err
	}
	f := r.form()
	req := &nodepb.AutoApproveRequest{
		Name:       f.Text("policy_name", r.Text("policy.default_name", now().Year()), required),
		Registrant: f.Select("unit", "*", required, append([]Choice{{Value: "*", Text: r.Text("policy.all_units")}}, unitChoices(units, "")...)),
	}
	req.Results = acceptable()[:1+slices.Index(acceptable(), f.Select("accept", "MANUAL", required, words(r, "accept", acceptable()...)))]
	req.ExceptBatch = f.Text("except_batch", "", optional)
	if req.ValidSeconds = f.Number("valid_days", 365, 1, 3660) * 24 * 3600; !f.Accepted() {
		return nil
	}
	_, err = r.Network.AutoApprove(r.Ctx, req)
	return r.done(err)
}

func endPolicy(r *Request) error {
	p, err := r.policy()
	if p == nil {
		return r.failOrRefuse(err, "form.gone")
	}
	if !r.form().Accepted() {
		return nil
	}
	_, err = r.Network.AutoApprove(r.Ctx, &nodepb.AutoApproveRequest{Name: p.GetName(), Registrant: p.GetRegistrant()})
	return r.done(err)
}
