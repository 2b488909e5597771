package registry

import (
	"bytes"
	"cmp"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"dengbei/chunkstore/chunktest"
)

var logSeed = flag.Uint64("log-seed", 0, "the seed that a run of TestTwoReplicasOfOneLogAreEqual printed; 0 = a new one")

// TestTwoReplicasOfOneLogAreEqual applies one log of commands of all kinds entry by entry, and to other replicas in the ways that Raft
// may: in groups, with a snapshot taken and restored in the middle; all at once, when nothing that is read is in the database yet; and
// with nothing remembered from one entry to the next, as after restarts. With DENGBEI_LONG=1 it has 100,000 commands.
func TestTwoReplicasOfOneLogAreEqual(t *testing.T) {
	commands := 3_000
	if os.Getenv(chunktest.EnvLong) == "1" {
		commands = 100_000
	}
	seed := cmp.Or(*logSeed, uint64(time.Now().UnixNano()))
	t.Logf("seed %d", seed)
	one := openFSM(t, t.TempDir())
	log, results := newScribe(t, seed, one.State()).write(commands)
	counts := map[Reject]int{}
	for _, entry := range results {
		for _, r := range entry {
			counts[r.Reject]++
		}
	}
	t.Logf("%d entries, %d records, outcomes %v", len(log), one.State().Size(), counts)
	for reject := range rejects {
		if Reject(reject).known() && counts[Reject(reject)] == 0 {
			t.Errorf("no command had the outcome %s", Reject(reject))
		}
	}

	apply := func(t *testing.T, to *FSM, from, end int) {
		var group []*raft.Log
		for _, e := range log[from:end] {
			l := &raft.Log{Index: e.Index, Type: raft.LogCommand, Data: e.Data}
			if e.Configuration {
				l.Type = raft.LogConfiguration
			}
			group = append(group, l)
		}
		for i, got := range to.ApplyBatch(group) {
			got, _ := got.([]Result)
			want := results[from+i]
			if len(got) != len(want) {
				t.Fatalf("entry %d has %d results, alone %d", group[i].Index, len(got), len(want))
			}
			for place := range got {
				if fmt.Sprint(got[place]) != fmt.Sprint(want[place]) {
					t.Fatalf("entry %d, command %d: %v, alone %v", group[i].Index, place, got[place], want[place])
				}
			}
		}
	}
	equal := func(t *testing.T, other *FSM) {
		a, b := one.State(), other.State()
		chainA, appliedA := a.Chain()
		chainB, appliedB := b.Chain()
		if appliedA != appliedB || chainA != chainB {
			t.Errorf("entry %d with chain %x, entry %d with chain %x", appliedA, chainA, appliedB, chainB)
		}
		if digest(t, a) != digest(t, b) {
			t.Error("the replicas' keys and values differ")
		}
	}
	t.Run("in groups", func(t *testing.T) {
		random := rand.New(rand.NewPCG(seed, 1))
		other := openFSM(t, t.TempDir())
		restoreAt := len(log)/3 + random.IntN(len(log)/3)
		for at := 0; at < len(log); {
			end := min(len(log), at+1+random.IntN(300))
			if at < restoreAt && end > restoreAt {
				end = restoreAt
			}
			apply(t, other, at, end)
			if at = end; at == restoreAt {
				stream := persist(t, other)
				other = openFSM(t, t.TempDir())
				if err := other.Restore(io.NopCloser(bytes.NewReader(stream))); err != nil {
					t.Fatal(err)
				}
			}
		}
		equal(t, other)
	})
	t.Run("at once", func(t *testing.T) {
		other := openFSM(t, t.TempDir())
		apply(t, other, 0, len(log))
		equal(t, other)
	})
	t.Run("forgetful", func(t *testing.T) {
		other := openFSM(t, t.TempDir())
		for at := range log {
			if err := other.State().load(); err != nil {
				t.Fatal(err)
			}
			apply(t, other, at, at+1)
		}
		equal(t, other)
	})
}
