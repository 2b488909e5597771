package routine

import (
	"cmp"
	"fmt"
	"strings"

	"go.yaml.in/yaml/v3"

	"dengbei/node/config"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
	"dengbei/registry/intake"
)

func reinstateJobs() []Job {
	return []Job{
		view("due/recovered", "Reinstatement/Show", "node recovered", recovered),
		form("due/reinstate", "Reinstatement/Decide", "node reinstate PROPOSAL", reinstate),
		form("due/protection", "Placement/Decide", "protection approve", approveProtection),
	}
}

func (r *Request) proposalName(p *nodepb.RecoveredProposal) string {
	switch p.GetKind() {
	case "setting":
		return cmp.Or(r.settingLabel(p.GetName()), p.GetName())
	case "mail", "policy":
		return r.word("proposal", p.GetKind())
	}
	return r.word("proposal", p.GetKind()) + " " + p.GetName()
}

// settingLabel names a key of the configuration as its form does, or else by the first clause of its explanation, if it has one.
func (r *Request) settingLabel(key string) string {
	explained := config.Explain(key, r.Lang)
	return cmp.Or(r.optional("setting."+key), r.optional("field."+strings.ReplaceAll(key, ".", "_")), explained[:strings.IndexAny(explained+"。", "：，；。（:,;(")])
}

// settingValue puts the YAML below a key into words.
func (r *Request) settingValue(key string, n *yaml.Node) string {
	var parts []string
	for i, child := range n.Content {
		if n.Kind != yaml.MappingNode {
			parts = append(parts, r.settingValue(key, child))
		} else if below := key + "." + child.Value; i%2 == 0 {
			parts = append(parts, strings.TrimSpace(r.settingLabel(below)+" "+r.settingValue(below, n.Content[i+1])))
		}
	}
	if n.ShortTag() == "!!bool" {
		return r.whether(strings.EqualFold(n.Value, "true"))
	}
	return cmp.Or(r.list(parts), r.optional("setting."+key+"."+n.Value), n.Value)
}

func (r *Request) proposalValue(p *nodepb.RecoveredProposal) string {
	var value yaml.Node
	if p.GetKind() == "officer" || yaml.Unmarshal([]byte(p.GetValue()), &value) != nil {
		return strings.TrimSpace(RoleNames(r.Console, p.GetRole(), p.GetFurtherRoles()) + " " + p.GetValue())
	}
	if p.GetKind() == "setting" || p.GetKind() == "policy" {
		return r.settingValue(p.GetName(), &value)
	}
	return r.settingValue("", &value) // of a volume or a recipient, the values say enough
}

func (r *Request) proposals(all []*nodepb.RecoveredProposal) *Section {
	s := r.table("recovered.proposals", "recovered.no_proposals", "recovered.proposal", "recovered.value")
	for _, p := range all {
		value := text(r.proposalValue(p))
		if p.GetKind() == "program" {
			value = Cell{Text: r.word("program", p.GetName()), Note: r.Text("recovered.program")}
		} else if p.GetManual() {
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
		s.row(text(moment(e.GetAtMillis())), text(r.Name(e.GetActor())), text(intake.ReceiptNumber(e.GetObject())))
	}
	if len(v.GetAuditLogs())+len(v.GetGone()) == 0 { // a registrant
		if len(s.Rows) > 0 && r.May("Submissions/Submit") {
			s.Actions = []Link{{Text: r.Text("menu.hand-in"), Href: "hand-in"}}
		}
		return nil
	}
	s = r.table("recovered.audit_logs", "", "recovered.node", "recovered.entries")
	for _, l := range v.GetAuditLogs() {
		s.row(text(r.Centre(l.GetServerId())), text(fmt.Sprintf("%d / %d", l.GetEntries(), l.GetRegistered())))
	}
	s = r.section("recovered.gone")
	for _, gone := range v.GetGone() {
		s.Text = append(s.Text, message.Code("gone."+gone).Label(r.Lang))
	}
	if !v.GetProfileFound() {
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
