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
	Status        *nodepb.StatusReply
	Safety        *nodepb.SafetyReply // nil if the person may not see it
	Volumes       []*nodepb.Volume
	Safe, Network verdict
	Due           []dueItem
	Growth        chart
	Checklist     checklist
}

// First is what the page shows of what is due.
func (p overviewPage) First() []dueItem { return p.Due[:min(len(p.Due), 8)] }

func (c *console) overview(v *visit) error {
	if !c.may("Network/Status") {
		if c.checklist(c.gather(v)).ShareDue { // their first page has no checklist
			return c.then(v, nil, "share")
		}
		return c.showDue(v, "home")
	}
	g := c.gather(v)
	alarms := want(g, "Operation/Alarms", c.Operation.Alarms, nil).GetAlarms()
	p := overviewPage{Status: need(g, c.Network.Status, nil), Safety: want(g, "Operation/Safety", c.Operation.Safety, nil), Due: c.dueItems(v, g, alarms)}
	p.Safe, p.Network = safety(p.Safety, alarms), wholeness(p.Status, g.health(), alarms)
	p.Volumes = want(g, "Volumes/List", c.Volumes.List, nil).GetVolumes()
	p.Checklist = c.checklist(g)
	p.Growth, _ = overTime(v.l, p.Safety.GetDays())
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

// safety says whether what was backed up would outlast this centre. Copies are not enough for that: their keys may be in no escrow.
func safety(s *nodepb.SafetyReply, alarms []*nodepb.Alarm) verdict {
	alone, short := 0, 0
	for _, r := range s.GetRepositories() {
		if r.GetCopies() == 0 {
			alone++
		} else if r.GetCopies() < r.GetWanted() {
			short++
		}
	}
	switch grave, doubts := count(alarms, alarm.Critical, alarm.Records, alarm.Copies), count(alarms, alarm.Warning, alarm.Records, alarm.Copies, alarm.Node); {
	case alone > 0:
		return verdict{"bad", "safe.alone", alone}
	case grave > 0:
		return verdict{"bad", "safe.alarms", grave}
	case len(s.GetRepositories()) == 0:
		return verdict{"look", "safe.nothing", 0}
	case short > 0:
		return verdict{"look", "safe.short", short}
	case doubts > 0:
		return verdict{"look", "safe.alarms", doubts}
	}
	return verdict{"good", "safe.all", 0}
}
