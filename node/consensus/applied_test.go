package consensus

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"

	"dengbei/node/identity"
)

// pair starts an only voter and a member without a vote, which have both applied a sum of 1.
func pair(t *testing.T) (n *network, voter, county *member) {
	n = newNetwork(t)
	n.adapt = func(c *Config) { c.Replay, c.TrailingLogs = true, 1000 }
	voter, county = n.start("330000", identity.Voter), n.start("330102")
	must(t, voter.Bootstrap(voter.id))
	must(t, awaitLeader(t, voter).AddNonvoter(t.Context(), county.id))
	sees(t, county, propose(t, voter, 1), 1)
	return n, voter, county
}

func TestStartReplaysUpToTheAppliedPosition(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name          string
		position      []byte // nil: as it was written
		wantSum       uint64
		wantReplaying bool
	}{
		{"known", nil, 11, false},
		{"empty", []byte{}, 1, true},
		{"torn", []byte("twelve bytes"), 1, true},
		{"left from before an earlier release ran", appliedPosition{1, true}.encode(), 1, true},
		{"beyond the log", appliedPosition{1000, true}.encode(), 1, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			n, voter, county := pair(t)
			synced, err := os.ReadFile(county.fsm.path)
			must(t, err)
			last := propose(t, voter, 10)
			sees(t, county, last, 11)
			term := voter.Term()
			voter.stop(t, voter.Abort)
			county.stop(t, county.Abort)

			// The crash takes the state's end, and leaves an uncommitted entry in the log.
			must(t, os.WriteFile(county.fsm.path, synced, 0o600))
			log := n.offline("330102")
			must(t, log.logs.StoreLog(&raft.Log{Index: last + 1, Term: term, Data: number(1000)}))
			must(t, log.Close())
			if tt.position != nil {
				must(t, os.WriteFile(filepath.Join(county.cfg.Dir, appliedName), tt.position, 0o600))
			}

			county = n.start("330102")
			if sum := county.fsm.sum(); sum != tt.wantSum || county.Replaying() != tt.wantReplaying {
				t.Errorf("without a leader: sum %d, replaying %t; want %d, %t", sum, county.Replaying(), tt.wantSum, tt.wantReplaying)
			}
			sees(t, county, propose(t, awaitLeader(t, n.start("330000", identity.Voter)), 100), 111)
		})
	}
}

func TestOnlyVoterReplaysBeforeItsElection(t *testing.T) {
	t.Parallel()
	n, voter, _ := pair(t)
	must(t, voter.Snapshot())
	propose(t, voter, 10)
	voter.stop(t, voter.Abort)
	must(t, os.Remove(voter.fsm.path))

	voter = n.start("330000", identity.Voter)
	if sum := voter.fsm.sum(); sum != 11 || voter.Replaying() {
		t.Errorf("sum %d, replaying %t; want all that was committed", sum, voter.Replaying())
	}
}
