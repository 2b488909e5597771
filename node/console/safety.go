package console

import (
	"cmp"
	"slices"
	"strconv"

	"dengbei/node/alarm"
	"dengbei/node/nodepb"
)

// safetySummary answers whether the records are safe. The node has decided what counts: see [nodepb.RepositorySafety].
type safetySummary struct {
	*nodepb.SafetyReply // nil if the person may not see it
	Verdict             verdict
	Weakest             *nodepb.RepositorySafety // the repository that lacks most; nil if all are empty
}

func (c *console) safety(g *gathering) safetySummary {
	reply := want(g, "Operation/Safety", c.Operation.Safety, nil)
	return summaryOf(reply, want(g, "Operation/Alarms", c.Operation.Alarms, nil).GetAlarms())
}

// summaryOf also looks at the alarms. Copies are not enough to outlast this centre: their keys may be in no escrow.
func summaryOf(reply *nodepb.SafetyReply, alarms []*nodepb.Alarm) safetySummary {
	s, all := safetySummary{SafetyReply: reply}, reply.GetRepositories()
	if len(all) > 0 {
		s.Weakest = slices.MaxFunc(all, func(a, b *nodepb.RepositorySafety) int { return slices.Compare(lacks(a), lacks(b)) })
	}
	grave := count(alarms, alarm.Critical, alarm.Records, alarm.Copies)
	switch r, doubts := s.Weakest, count(alarms, alarm.Warning, alarm.Records, alarm.Copies, alarm.Node); {
	case r != nil && r.GetCopies() == 0:
		s.Verdict = verdict{"bad", "safe.alone", 0}
	case grave > 0:
		s.Verdict = verdict{"bad", "safe.alarms", grave}
	case r == nil:
		s.Verdict = verdict{"look", "safe.nothing", 0}
	case r.GetRemote() < r.GetRemoteWanted():
		s.Verdict = verdict{"look", "safe.near", 0}
	case !r.GetMet():
		s.Verdict = verdict{"look", "safe.short", 0}
	case doubts > 0:
		s.Verdict = verdict{"look", "safe.alarms", doubts}
	default:
		s.Verdict = verdict{"good", "safe.all", 0}
	}
	return s
}

// lacks ranks what a repository misses, the gravest first.
func lacks(r *nodepb.RepositorySafety) []int {
	return []int{-min(int(r.GetCopies()), 1), max(int(r.GetRemoteWanted())-int(r.GetRemote()), 0),
		max(int(r.GetWanted())+1-int(r.GetCounted()), 0), len(r.GetShortfalls()), -int(r.GetCounted())}
}

// copiesOfDelivery divides the copies at other centres as the page of its first record does. All its records are in one backup.
func (c *console) copiesOfDelivery(v *visit, s *nodepb.Submission) (remote, others uint32) {
	if s.GetOffsiteCopies() == 0 || len(s.GetNumbers()) == 0 {
		return 0, 0
	}
	for _, x := range want(c.gather(v), "Records/Show", c.Records.Show, &nodepb.ShowRecordRequest{Number: s.GetNumbers()[0]}).GetCopies() {
		if standing := x.GetStanding(); standing != nil && !x.GetOwner() && standing.GetObstacle() == "" && len(standing.GetNear()) == 0 {
			remote++
		}
	}
	return remote, max(s.GetOffsiteCopies(), remote) - remote
}

// figure is a big number with its caption.
type figure struct {
	Value, Key string
	Wanted     uint32 // by the class
	Short      bool
}

// Figures are the holdings, as far as the person may know them, and the copies that count.
func (s safetySummary) Figures() (all []figure) {
	h := cmp.Or(s.GetHoldings(), &nodepb.HoldingsTotal{})
	if h.Items != nil && h.GetIncomplete() {
		all = append(all, figure{Value: withCommas(h.GetItems()), Key: "safe.items_so_far"})
	} else if h.Items != nil {
		all = append(all, figure{Value: withCommas(h.GetItems()), Key: "safe.items"})
	}
	if h.Records != nil {
		all = append(all, figure{Value: withCommas(h.GetRecords()), Key: "safe.records"}, figure{Value: size(h.GetSizeBytes()), Key: "safe.size"})
	} else {
		all = append(all, figure{Value: size(s.Stored()), Key: "safe.stored"})
	}
	of := func(have, want uint32, key string) {
		all = append(all, figure{withCommas(uint64(have)), key, want, have < want})
	}
	if r := s.Weakest; r != nil {
		if of(r.GetCounted(), r.GetWanted()+1, "safe.counted"); r.GetRemoteWanted() > 0 {
			of(r.GetRemote(), r.GetRemoteWanted(), "safe.remote")
		}
	}
	return all
}

// Stored is what the repositories take after deduplication and compression.
func (s safetySummary) Stored() (bytes uint64) {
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
