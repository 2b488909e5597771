package offsite

import (
	"testing"
	"time"

	"dengbei/node/nodepb"
	"dengbei/registry/registrypb"
	"dengbei/replication/placement"
)

func TestOnlySoundCopiesCount(t *testing.T) {
	class := &registrypb.ProtectionClass{Copies: 2}
	soon, nextYear := time.Now().Add(time.Hour).UnixMilli(), time.Now().AddDate(1, 0, 0).UnixMilli()
	for what, tt := range map[string]struct {
		holder   *nodepb.Holder
		obstacle string
		proven   int64
	}{
		"whole":           {&nodepb.Holder{Sequence: 3, ProvenAtMillis: 5}, "", 5},
		"never audited":   {&nodepb.Holder{Sequence: 3, ConfirmedAtMillis: 4}, "", 0},
		"silent for long": {&nodepb.Holder{Sequence: 3, ProvenAtMillis: 2}, "unheard", 2},
		"a fast clock":    {&nodepb.Holder{Sequence: 3, ConfirmedAtMillis: soon}, "", 0},
		"a wrong clock":   {&nodepb.Holder{Sequence: 3, ProvenAtMillis: 2, ConfirmedAtMillis: nextYear}, "unheard", 2},
		"behind":          {&nodepb.Holder{Sequence: 2, ProvenAtMillis: 5}, "behind", 5},
		"no receipt":      {&nodepb.Holder{}, "no_receipt", 0},
		"failed an audit": {&nodepb.Holder{Sequence: 3, ProvenAtMillis: 5, Fault: "x"}, "failed", 0},
		"failed a drill":  {&nodepb.Holder{Sequence: 3, ProvenAtMillis: 5, DrillProblem: "x"}, "failed", 0},
	} {
		tt.holder.Centre = "330200"
		s := placement.Situation{Sequence: 3, OwnerThere: true, Class: placement.Class{Copies: 2}, Candidates: []placement.Candidate{
			{Centre: placement.Centre{Code: "330200"}, Agreed: true, Sequence: tt.holder.GetSequence(), Room: -1},
		}}
		f, copies := findings{holders: []*nodepb.Holder{tt.holder}, heardSince: 3}, uint32(0)
		if tt.obstacle == "" {
			copies = 1
		}
		r := planned{RepositoryPlan: planOf(s, class), situation: s}.assess(f, 3)
		if r.GetCopies() != copies || r.GetCounted() != copies+1 || r.GetWanted() != 1 || r.GetMet() != (copies == 1) ||
			r.GetStandings()[1].GetObstacle() != tt.obstacle || f.provenAt() != tt.proven {
			t.Errorf("%s: %v, proven at %d; want the obstacle %q, proven at %d", what, r, f.provenAt(), tt.obstacle, tt.proven)
		}
	}
}

func TestWhichSetsCount(t *testing.T) {
	now := time.Now()
	disc, old := &nodepb.CarrierSet{Sequence: 2, OtherMedium: true, WrittenAtMillis: now.UnixMilli()}, &nodepb.CarrierSet{Sequence: 2, OtherMedium: true}
	for _, tt := range []struct {
		media uint32
		set   *nodepb.CarrierSet
		want  string
	}{
		{0, nil, "unsound"}, {0, disc, "behind"}, {0, &nodepb.CarrierSet{Sequence: 3}, ""},
		{1, disc, ""}, {1, old, "old"}, {1, &nodepb.CarrierSet{Sequence: 3}, "drive"},
	} {
		p := &nodepb.RepositoryPlan{Sequence: 3, Class: &registrypb.ProtectionClass{Media: tt.media, MediaDays: 30}}
		if got := setObstacle(p, tt.set, false, now); got != tt.want {
			t.Errorf("%v for a class of %d sets: %q; want %q", tt.set, tt.media, got, tt.want)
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
