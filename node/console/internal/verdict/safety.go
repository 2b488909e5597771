package verdict

import (
	"cmp"
	"slices"
	"strconv"

	"dengbei/node/nodepb"
	"dengbei/node/status/alarm"
	"dengbei/registry/papers/page"
)

// Safety answers whether the records are safe. The node has decided what counts: see [nodepb.RepositorySafety].
type Safety struct {
	*nodepb.SafetyReply // nil if the person may not see it
	Verdict             Verdict
	Weakest             *nodepb.RepositorySafety // the repository that lacks most; nil if all are empty
}

// SafetyOf also looks at the alarms. Copies are not enough to outlast this centre: their keys may be in no escrow.
func SafetyOf(reply *nodepb.SafetyReply, alarms []*nodepb.Alarm) Safety {
	s, all := Safety{SafetyReply: reply}, reply.GetRepositories()
	if len(all) > 0 {
		s.Weakest = slices.MaxFunc(all, func(a, b *nodepb.RepositorySafety) int { return slices.Compare(lacks(a), lacks(b)) })
	}
	grave := Alarms(alarms, alarm.Critical, alarm.Records, alarm.Copies)
	recovery := recoveryMood(reply.GetRecoverability())
	unwatched := reply.GetRecoverability().GetState() == "unwatched" // and recoverable
	switch r, doubts := s.Weakest, Alarms(alarms, alarm.Warning, alarm.Records, alarm.Copies, alarm.Node); {
	case r != nil && r.GetCopies() == 0 && recovery != "good" && !unwatched: // else an offline set has everything
		s.Verdict = Verdict{"bad", "safe.alone", 0}
	case grave > 0:
		s.Verdict = Verdict{"bad", "safe.alarms", grave}
	case r == nil:
		s.Verdict = Verdict{"look", "safe.nothing", 0}
	case recovery == "bad":
		s.Verdict = Verdict{"bad", "safe.unrecoverable", 0}
	case warns(r) && r.GetRemote() < r.GetRemoteWanted():
		s.Verdict = Verdict{"look", "safe.near", 0}
	case warns(r):
		s.Verdict = Verdict{"look", "safe.short", 0}
	case doubts > 0:
		s.Verdict = Verdict{"look", "safe.alarms", doubts}
	case unwatched:
		s.Verdict = Verdict{"look", "safe.unwatched", 0}
	case recovery != "good":
		s.Verdict = Verdict{"look", "safe.unrecoverable", 0}
	case !r.GetMet():
		fewest := slices.MinFunc(all, func(a, b *nodepb.RepositorySafety) int { return cmp.Compare(a.GetCounted(), b.GetCounted()) })
		s.Verdict = Verdict{"good", "safe.acknowledged", int(fewest.GetCounted())}
	default:
		s.Verdict = Verdict{"good", "safe.all", 0}
	}
	return s
}

// warns reports whether a repository lacks something that is not acknowledged.
func warns(r *nodepb.RepositorySafety) bool {
	return !r.GetMet() && r.GetAcknowledgedUntilMillis() == 0
}

// lacks ranks what a repository misses, the gravest first.
func lacks(r *nodepb.RepositorySafety) []int {
	unmet := 0
	if warns(r) {
		unmet = 2
	} else if !r.GetMet() {
		unmet = 1
	}
	return []int{-min(int(r.GetCopies()), 1), unmet, max(int(r.GetRemoteWanted())-int(r.GetRemote()), 0),
		max(int(r.GetWanted())+1-int(r.GetCounted()), 0), len(r.GetShortfalls()), -int(r.GetCounted())}
}

// LastingShortfall reports whether every record has a copy elsewhere, but no agreement in force will meet the class.
func (s Safety) LastingShortfall() bool {
	return s.Weakest.GetCopies() > 0 && len(s.Weakest.GetShortfalls()) > 0
}

// Figure is a big number with its caption.
type Figure struct {
	Value, Key string
	Wanted     uint32 // by the class
	Short      bool
}

// Figures are the holdings, as far as the person may know them, and the copies that count.
func (s Safety) Figures() (all []Figure) {
	h := cmp.Or(s.GetHoldings(), &nodepb.HoldingsTotal{})
	if h.Items != nil && h.GetIncomplete() {
		all = append(all, Figure{Value: withCommas(h.GetItems()), Key: "safe.items_so_far"})
	} else if h.Items != nil {
		all = append(all, Figure{Value: withCommas(h.GetItems()), Key: "safe.items"})
	}
	if h.Records != nil {
		all = append(all, Figure{Value: withCommas(h.GetRecords()), Key: "safe.records"}, Figure{Value: page.Size(h.GetSizeBytes()), Key: "safe.size"})
	} else {
		all = append(all, Figure{Value: page.Size(s.Stored()), Key: "safe.stored"})
	}
	of := func(have, want uint32, key string) {
		all = append(all, Figure{withCommas(uint64(have)), key, want, have < want && warns(s.Weakest)})
	}
	if r := s.Weakest; r != nil {
		if of(r.GetCounted(), r.GetWanted()+1, "safe.counted"); r.GetRemoteWanted() > 0 {
			of(r.GetRemote(), r.GetRemoteWanted(), "safe.remote")
		}
	}
	return all
}

// Stored is what the repositories take after deduplication and compression.
func (s Safety) Stored() (bytes uint64) {
	for _, r := range s.GetRepositories() {
		bytes += r.GetSizeBytes()
	}
	return bytes
}

func withCommas(n uint64) string {
	s := strconv.FormatUint(n, 10)
	for i := len(s) - 3; i > 0; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}
