package routine

import (
	"fmt"
	"strings"

	"dengbei/node/nodepb"
)

func reinstateJobs() []Job {
	return []Job{
		view("due/recovered", "Reinstatement/Show", "node recovered", recovered),
		form("due/reinstate", "Reinstatement/Decide", "node reinstate PROPOSAL", reinstate),
	}
}

func (r *Request) proposalName(p *nodepb.RecoveredProposal) string {
	return r.word("proposal", p.GetKind()) + " " + p.GetName()
}

func (r *Request) proposals(all []*nodepb.RecoveredProposal) *Section {
	s := r.table("recovered.proposals", "recovered.no_proposals", "recovered.proposal", "recovered.value")
	for _, p := range all {
		value := text(strings.TrimSpace(RoleNames(r.Console, p.GetRole(), p.GetFurtherRoles()) + " " + p.GetValue()))
		if p.GetManual() {
			value.Note = r.Text("recovered.manual")
		} else if p.GetMissingFile() != "" {
			value.Note = r.Text("recovered.missing_file") + p.GetMissingFile()
		}
		s.row(text(r.proposalName(p)), value)
	}
	return s
}

func recovered(r *Request) error {
	v, err := r.Reinstatement.Show(r.Ctx, &nodepb.ShowReinstatementRequest{})
	if !v.GetRecovered() {
		r.page.Lead = r.Text("recovered.never")
		return err
	}
	if len(v.GetProposals()) > 0 {
		r.proposals(v.GetProposals()).Actions = r.links("", "due/reinstate")
	}
	s := r.table("recovered.receipts", "recovered.no_receipts", "recovered.received", "column.registrant", "recovered.submission")
	s.Text = []string{r.Text("recovered.submit_again")}
	for _, e := range v.GetReceipts() {
		s.row(text(moment(e.GetAtMillis())), text(r.Name(e.GetActor())), text(fmt.Sprintf("%.12s", e.GetObject())))
	}
	if len(v.GetAuditLogs()) == 0 { // a registrant
		return nil
	}
	s = r.table("recovered.audit_logs", "", "recovered.node", "recovered.entries")
	for _, l := range v.GetAuditLogs() {
		s.row(text(l.GetServerId()), text(fmt.Sprintf("%d / %d", l.GetEntries(), l.GetRegistered())))
	}
	s = r.section("recovered.gone")
	if s.Text = []string{r.Text("recovered.gone_list")}; !v.GetProfileFound() {
		s.Text = append(s.Text, r.Text("recovered.no_profile"))
	}
	return nil
}

func reinstate(r *Request) error {
	v, err := r.Reinstatement.Show(r.Ctx, &nodepb.ShowReinstatementRequest{})
	if r.proposals(v.GetProposals()); len(v.GetProposals()) == 0 {
		return err
	}
	var all, ready []Choice
	for _, p := range v.GetProposals() {
		c := Choice{Value: p.GetId(), Text: r.proposalName(p)}
		if all = append(all, c); !p.GetManual() && p.GetMissingFile() == "" {
			ready = append(ready, c)
		}
	}
	f := r.form()
	req := &nodepb.DecideProposalsRequest{Accept: f.Several("reinstate", nil, ready), Decline: f.Several("decline", nil, all)}
	if !f.Accepted() {
		return nil
	}
	return r.done(failure(r.Reinstatement.Decide(r.Ctx, req)))
}
