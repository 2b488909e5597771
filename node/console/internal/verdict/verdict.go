// Package verdict makes the console's answers of the node's replies: whether the records are safe, whether the network is whole, and what
// helps a copy that does not count.
package verdict

import (
	"slices"

	"dengbei/node/nodepb"
	"dengbei/node/status/alarm"
)

// verdict answers one question of the overview.
type Verdict struct {
	Mood  string // good, look or bad
	Key   string // of its text
	Count int
}

// Alarms counts those about some subjects that are at least as grave as least.
func Alarms(all []*nodepb.Alarm, least alarm.Severity, subjects ...alarm.Subject) (n int) {
	for _, a := range all {
		if k := alarm.Kind(a.GetKind()); k.Severity().Rank() >= least.Rank() && slices.Contains(subjects, k.Subject()) {
			n++
		}
	}
	return n
}

// OfNetwork says whether the network can register, and who is missing.
func OfNetwork(s *nodepb.StatusReply, h *nodepb.HealthReply, alarms []*nodepb.Alarm) Verdict {
	ill := 0
	for _, m := range h.GetMembers() {
		if !m.GetHealthy() {
			ill++
		}
	}
	switch grave := Alarms(alarms, alarm.Critical, alarm.Network); {
	case slices.ContainsFunc(alarms, isStop):
		return Verdict{"bad", "network.stopped", 0}
	case !s.GetQuorum() || h == nil:
		return Verdict{"bad", "network.no_quorum", 0}
	case grave > 0:
		return Verdict{"bad", "network.alarms", grave}
	case len(alarms) == 0 && len(s.GetAlarms()) > 0: // of which the person is not shown the kinds
		return Verdict{"look", "network.alarms", len(s.GetAlarms())}
	case ill > 0:
		return Verdict{"look", "network.ill", ill}
	}

	mood := "good"
	if h.GetFailureTolerance() == 0 && s.GetVotersAcknowledgedUntilMillis() == 0 {
		mood = "look"
	}
	switch {
	case len(h.GetMembers()) == 1:
		return Verdict{mood, "network.alone", 0}
	case h.GetFailureTolerance() == 0:
		return Verdict{mood, "network.no_spare", len(h.GetMembers())}
	}
	return Verdict{mood, "network.whole", len(h.GetMembers())}
}

func isStop(a *nodepb.Alarm) bool {
	return slices.Contains([]alarm.Kind{alarm.PutBack, alarm.Duplicate, alarm.LeftOut}, alarm.Kind(a.GetKind()))
}
