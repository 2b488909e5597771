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

// OfNetwork says the graver of two things: how the network's members are, and how the centres below this one are.
func OfNetwork(s *nodepb.StatusReply, h *nodepb.HealthReply, alarms []*nodepb.Alarm) Verdict {
	members, lower := ofMembers(s, h, alarms), s.GetLowerCentres()
	allOnline := members.Key == "network.whole" || members.Key == "network.no_spare"

	switch {
	case members.Mood != "bad" && lower.GetFaulty() > 0:
		return Verdict{"bad", "network.lower_faulty", int(lower.GetFaulty())}
	case allOnline && lower.GetUnknown() > 0:
		return Verdict{"look", "network.lower_unknown", int(lower.GetUnknown())}
	case allOnline && lower.GetAttention() > 0:
		return Verdict{"look", "network.lower_attention", int(lower.GetAttention())}
	}
	return members
}

// NoSpareVoter reports whether all members are online, and none of the voters may fail.
func NoSpareVoter(s *nodepb.StatusReply, h *nodepb.HealthReply, alarms []*nodepb.Alarm) bool {
	return ofMembers(s, h, alarms).Key == "network.no_spare"
}

// ofMembers says whether the network can register, and who is missing.
func ofMembers(s *nodepb.StatusReply, h *nodepb.HealthReply, alarms []*nodepb.Alarm) Verdict {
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
