package console

import (
	"slices"

	"dengbei/node/alarm"
	"dengbei/node/nodepb"
)

// verdict answers one of the three questions of the first page.
type verdict struct {
	Mood  string // good, look or bad
	Key   string // of its text
	Count int
}

// overviewPage answers in one look: are the records safe, what needs me, is the network whole?
type overviewPage struct {
	Status    *nodepb.StatusReply // nil for those who are not shown the state of the centre
	Safety    safetySummary
	Network   verdict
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
	p.Network = wholeness(p.Status, g.health(), alarms)
	p.Checklist = c.checklist(g)
	return c.show(v, "overview", p, g.err)
}

func count(all []*nodepb.Alarm, least alarm.Severity, subjects ...alarm.Subject) (n int) {
	for _, a := range all {
		if k := alarm.Kind(a.GetKind()); k.Severity().Rank() >= least.Rank() && slices.Contains(subjects, k.Subject()) {
			n++
		}
	}
	return n
}

// wholeness says whether the network can register, and who is missing.
func wholeness(s *nodepb.StatusReply, h *nodepb.HealthReply, alarms []*nodepb.Alarm) verdict {
	ill := 0
	for _, m := range h.GetMembers() {
		if !m.GetHealthy() {
			ill++
		}
	}
	switch grave := count(alarms, alarm.Critical, alarm.Network); {
	case !s.GetQuorum() || h == nil:
		return verdict{"bad", "network.no_quorum", 0}
	case grave > 0:
		return verdict{"bad", "network.alarms", grave}
	case len(alarms) == 0 && len(s.GetAlarms()) > 0: // of which the person is not shown the kinds
		return verdict{"look", "network.alarms", len(s.GetAlarms())}
	case ill > 0:
		return verdict{"look", "network.ill", ill}
	case len(h.GetMembers()) == 1:
		return verdict{"look", "network.alone", 0}
	case h.GetFailureTolerance() == 0:
		return verdict{"look", "network.no_spare", 0}
	}
	return verdict{"good", "network.whole", 0}
}
