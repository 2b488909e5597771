package offsite

import (
	"testing"
	"time"

	"dengbei/node/nodepb"
	"dengbei/registry/registrypb"
)

func TestOnlySoundCopiesCount(t *testing.T) {
	class := &registrypb.ProtectionClass{Copies: 3}
	plans := []*nodepb.RepositoryPlan{{Repository: "a", Sequence: 3, Class: class}, {Repository: "b", Sequence: 1, Class: class}}
	for what, tt := range map[string]struct {
		holder *nodepb.Holder
		copies uint32
		proven int64
	}{
		"whole":                {&nodepb.Holder{Sequence: 3, ProvenAtMillis: 5}, 1, 5},
		"proven after another": {&nodepb.Holder{Sequence: 3, ProvenAtMillis: 20}, 1, 9},
		"never audited":        {&nodepb.Holder{Sequence: 3, ConfirmedAtMillis: 4}, 1, 0},
		"silent for long":      {&nodepb.Holder{Sequence: 3, ProvenAtMillis: 2}, 0, 2},
		"behind":               {&nodepb.Holder{Sequence: 2, ProvenAtMillis: 5}, 0, 5},
		"failed an audit":      {&nodepb.Holder{Sequence: 3, ProvenAtMillis: 5, Fault: "x"}, 0, 0},
		"failed a drill":       {&nodepb.Holder{Sequence: 3, ProvenAtMillis: 5, DrillProblem: "x"}, 0, 0},
	} {
		tt.holder.Repository = "a"
		s := safetyOf(plans, []*nodepb.Holder{tt.holder, {Repository: "b", Sequence: 7, ProvenAtMillis: 9}}, 3)
		if r := s.GetRepositories()[0]; r.GetCopies() != tt.copies || r.GetWanted() != 2 || s.GetProvenAtMillis() != tt.proven {
			t.Errorf("%s: %v; want %d copies, proven at %d", what, s, tt.copies, tt.proven)
		}
	}
}

func TestHistoryKeepsTheWorstLagOfEachDay(t *testing.T) {
	var h history
	var days []*nodepb.Day
	for i := range uint64(2 * 800) {
		at := time.Date(2027, 1, 1, 12*int(i), 0, 0, 0, time.UTC)
		days = h.With(at, &nodepb.SafetyReply{LagSeconds: 7 - i%2, Repositories: []*nodepb.RepositorySafety{{SizeBytes: i}, {SizeBytes: 1}}})
	}
	if last := days[len(days)-1]; len(days) != 730 || last.GetLagSeconds() != 7 || last.GetSizeBytes() != 1600 {
		t.Errorf("%d days, the last %v", len(days), last)
	}
}
