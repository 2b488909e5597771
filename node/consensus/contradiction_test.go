package consensus

import (
	"os"
	"path/filepath"
	"testing"

	"dengbei/node/identity"
)

func TestMemberRefusesALeaderThatWasPutBack(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name                      string
		runs                      []int // how many commands the leader commits alone, after each start
		countyErases, voterErases bool
	}{
		{name: "other entries of the same term", runs: []int{1}},
		{name: "a later term", runs: []int{0, 0}},
		{name: "a longer log that ends in a later term", runs: []int{9, 0}},
		{name: "the member has erased its log", runs: []int{0, 0}, countyErases: true},
		{name: "the same term where the member has erased its log", runs: []int{1}, countyErases: true},
		{name: "the leader has only a snapshot", runs: []int{0, 1}, voterErases: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			n, voter, county := pair(t)
			dir := filepath.Join(n.dir, "330000")
			start := func() *member { return awaitLeader(t, n.start("330000", identity.Voter)) }
			swap := func(aside, back string) {
				voter.stop(t, voter.Abort)
				must(t, os.Rename(dir, dir+aside))
				must(t, os.Rename(dir+back, dir))
			}

			voter.stop(t, voter.Abort)
			must(t, os.CopyFS(dir+".old", os.DirFS(dir)))
			voter = start()
			for range 5 {
				propose(t, voter, 10)
			}
			lost := voter.LastApplied()
			sees(t, county, lost.Index, 51)
			if tt.countyErases {
				must(t, county.Erase(t.Context(), lost.Index))
			}
			county.stop(t, county.Abort)

			swap(".new", ".old")
			for _, commands := range tt.runs {
				voter.stop(t, voter.Abort)
				voter = start()
				for range commands {
					propose(t, voter, 1000)
				}
			}
			if tt.voterErases {
				must(t, voter.Erase(t.Context(), voter.AppliedIndex()))
			}

			county = n.start("330102")
			until(t, "the refusal", func() bool { return county.RefusedLeader() == voter.id && county.Leader() == "" })
			if voter.HasApplied(lost) || !county.HasApplied(lost) || county.fsm.sum() != 51 {
				t.Errorf("sum %d; want 51, and the lost command at the member alone", county.fsm.sum())
			}

			swap(".old", ".new")
			voter = start()
			until(t, "the end of the refusal", func() bool { return county.RefusedLeader() == "" })
			sees(t, county, propose(t, awaitLeader(t, voter), 100), 151)
		})
	}
}
