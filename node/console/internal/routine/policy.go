package routine

import (
	"slices"
	"time"
	"unicode/utf8"

	"dengbei/node/nodepb"
)

func policyJobs() []Job {
	return []Job{
		view("policy", "Settings/AutoApproval", "policy auto-approve", showPolicy),
		form("policy/sign", "Network/AutoApprove", "policy auto-approve --name NAME", signPolicy),
		form("policy/end", "Network/AutoApprove", "policy auto-approve --name NAME --valid 0s", endPolicy),
		form("policy/statement", "Statements/Put", "config check", putStatement),
		form("policy/withdraw", "Statements/Withdraw", "config check", withdrawStatement),
	}
}

// acceptable are the results of an inspection that a policy may accept. Each takes those before it.
func acceptable() []string { return []string{"PASS", "MANUAL", "WARN"} }

// policy shows the one in force, and returns it; nil if there is none.
func (r *Request) policy() (*nodepb.AutoApprovalPolicy, error) {
	p, err := r.Settings.AutoApproval(r.Ctx, &nodepb.AutoApprovalRequest{})
	s := r.section("policy.title")
	if s.Text = []string{r.Text("policy.lead")}; p.GetUntilMillis() <= time.Now().UnixMilli() {
		s.Text = append(s.Text, r.Text("policy.none"))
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

// statement shows the centre's standing statement, and returns it; nil if there is none.
func (r *Request) statement() (*nodepb.StandingStatement, error) {
	said, err := r.Statements.Show(r.Ctx, &nodepb.ShowStatementRequest{})
	s := r.section("statement.title")
	if s.Text = []string{r.Text("statement.lead")}; said.GetScanner()+said.GetProcess() == "" {
		s.Text = append(s.Text, r.Text("statement.none"))
		return nil, err
	}
	s.Mood = good
	r.fact(s, "field.scanner", said.GetScanner())
	r.fact(s, "field.process", said.GetProcess())
	r.fact(s, "statement.officer", said.GetOfficer())
	r.fact(s, "statement.date", said.GetDate())
	return said, nil
}

func showPolicy(r *Request) error {
	offer := func(put, end string, inForce bool) {
		s := r.page.Sections[len(r.page.Sections)-1]
		if s.Actions = r.links("", put); inForce {
			s.Actions = r.links("", put, end)
		}
	}
	said, err := r.statement()
	if err != nil {
		return err
	}
	offer("policy/statement", "policy/withdraw", said != nil)
	p, err := r.policy()
	offer("policy/sign", "policy/end", p != nil)
	return err
}

func putStatement(r *Request) error {
	said, err := r.Statements.Show(r.Ctx, &nodepb.ShowStatementRequest{})
	if err != nil {
		return err
	}
	if said.GetDate() == "" {
		said.Scanner, said.Process = r.Text("statement.scanner"), r.Text("statement.process")
	}
	f, req := r.form(), &nodepb.PutStatementRequest{}
	req.Scanner = f.Text("scanner", said.GetScanner(), optional)
	f.Want(utf8.RuneCountInString(req.GetScanner()) <= maxStatement, "statement.long", maxStatement)
	req.Process = f.Text("process", said.GetProcess(), optional)
	f.Want(utf8.RuneCountInString(req.GetProcess()) <= maxStatement, "statement.long", maxStatement)
	if f.Want(req.GetScanner()+req.GetProcess() != "", "statement.empty"); !f.Accepted() {
		return nil
	}
	return r.done(failure(r.Statements.Put(r.Ctx, req)))
}

const maxStatement = 200 // characters of one text, as the node takes them

func withdrawStatement(r *Request) error {
	if said, err := r.statement(); said == nil {
		return r.failOrRefuse(err, "form.gone")
	}
	if !r.form().Accepted() {
		return nil
	}
	return r.done(failure(r.Statements.Withdraw(r.Ctx, &nodepb.WithdrawStatementRequest{})))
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
