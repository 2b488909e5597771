package console

import (
	"dengbei/node/console/internal/verdict"
	"dengbei/node/nodepb"
)

// overviewPage answers in one look: are the records safe, what needs me, is the network whole?
type overviewPage struct {
	Status    *nodepb.StatusReply // nil for those who are not shown the state of the centre
	Safety    verdict.Safety
	Network   verdict.Verdict
	NoSpare   bool // no voter may fail
	Due       []inboxEntry
	Checklist checklist
}

// First is what the page shows of what is due.
func (p overviewPage) First() []inboxEntry { return p.Due[:min(len(p.Due), 8)] }

// New reports whether the centre has no records yet. Its set-up steps then come first.
func (p overviewPage) New() bool { return p.Safety.Weakest == nil }

func (c *console) overview(v *visit) error {
	if !c.may("Network/Status") {
		if c.checklist(c.gather(v)).ShareDue { // their first page has no checklist
			return c.then(v, nil, "share")
		}
		return c.show(v, "overview", overviewPage{Due: c.inbox(v)}, nil)
	}
	g := c.gather(v)
	alarms := want(g, "Operation/Alarms", c.Operation.Alarms, nil).GetAlarms()
	p := overviewPage{Status: need(g, c.Network.Status, nil), Safety: c.safety(g), Due: c.inbox(v)}
	health := g.health()
	p.Network, p.NoSpare = verdict.OfNetwork(p.Status, health, alarms), verdict.NoSpareVoter(p.Status, health, alarms)
	p.Checklist = c.checklist(g)
	return c.show(v, "overview", p, g.err)
}
