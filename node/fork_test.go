package node

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/node/internal/fixture"
	"dengbei/node/internal/network/checkpoint"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/tlog"
)

// published registers some records and waits until every sound centre knows a checkpoint of all.
func (w *clients) published(t *testing.T) (size uint64) {
	t.Helper()
	const wait = 10 * time.Second // on a busy machine, quick retries only queue up behind each other
	for range 3 {
		w.c.until("a registration", func() bool { return w.registerWithin(t.Context(), wait, 0, w.submit(0, 2, false)) })
	}
	size = w.c.awaitLeader().ledger.State().Size()
	w.c.until("a checkpoint everywhere", func() bool {
		return !slices.ContainsFunc(w.c.voters, func(v *voter) bool {
			if v.now() == nil {
				return false
			}
			cp, err := v.now().ledger.State().LatestCheckpoint()
			return !v.damaged && (err != nil || cp.GetSize() < size)
		})
	})
	return size
}

func alarmsOf(v *voter) string { return strings.Join(v.now().incidentTexts(), "\n") }

// A leader with the log's key that says two things of one log is refused by the others, and named there.
func TestForkedLeaderIsRefusedAndNamed(t *testing.T) {
	t.Parallel()
	c := newTestNetwork(t, 3, calm)
	w := &clients{c: c, began: time.Now()}
	w.found()
	size := w.published(t)
	forked := tlog.Checkpoint{Origin: fixture.Origin, Size: size, Root: fixture.RootAt(t, c.voters[0].now().ledger.State(), size-1)}
	signed := fixture.SignedAt(t, w.logKey, forked.Size, forked.Root)
	c.until("an answer to the leader", func() bool {
		leader := c.awaitLeader()
		for _, v := range c.voters {
			if v.id == leader.serverID {
				continue
			}
			client, err := leader.peers.Peering(v.id)
			if err != nil {
				t.Fatal(err)
			}
			reply, err := client.Cosign(t.Context(), &nodepb.CosignRequest{Size: forked.Size, Root: forked.Root[:], Note: signed})
			if errors.Is(err, rpc.ErrDenied) || errors.Is(err, rpc.ErrState) {
				return false // another one leads by now, or this one still asks what the others have signed
			}
			if !errors.Is(err, rpc.ErrDiverged) {
				t.Errorf("%s answers a second root of one log with %q, %v; want ErrDiverged", v.id, reply.GetLine(), err)
			}
			if got := alarmsOf(v); !strings.Contains(got, leader.serverID) {
				t.Errorf("alarms of %s: %q; want one that names %s", v.id, got, leader.serverID)
			}
		}
		return true
	})
}

// A centre whose registry was changed on its disk countersigns nothing any more, and it and the leader say so. The others go on.
func TestChangedReplicaStopsCountersigning(t *testing.T) {
	t.Parallel()
	c := newTestNetwork(t, 3, calm)
	w := &clients{c: c, began: time.Now()}
	w.found()
	w.published(t)
	leader := c.awaitLeader().serverID
	changed := c.voters[slices.IndexFunc(c.voters, func(v *voter) bool { return v.index > 0 && v.id != leader })]
	changed.kill()
	records, err := c.voters[0].now().ledger.State().Records(0, 1)
	if err != nil || len(records) != 1 {
		t.Fatalf("records %v, %v", records, err)
	}
	changed.change(t, fixture.RecordKey(records[0].GetSeq()), fixture.ChangeTitle)
	changed.start()
	for range 2 { // not only once
		size := w.published(t)
		c.until("an alarm of the changed centre", func() bool { return strings.Contains(alarmsOf(changed), "was changed") })
		root := fixture.RootAt(t, c.voters[0].now().ledger.State(), size)
		if line, err := changed.now().services.Cosigner.Cosign(t.Context(), fixture.SignedAt(t, w.logKey, size, root)); !errors.Is(err, checkpoint.ErrOwnLog) {
			t.Errorf("Cosign of the changed centre = %q, %v; want errOwnLog", line, err)
		}
	}
	c.until("an alarm of the leader", func() bool {
		return slices.ContainsFunc(c.voters, func(v *voter) bool { return v != changed && strings.Contains(alarmsOf(v), changed.id) })
	})
}

// A centre whose disk was put back to an earlier day has signed more than it remembers. It learns that from the others, and signs nothing
// below it, whoever leads.
func TestRolledBackCentreSignsNothingTwice(t *testing.T) {
	t.Parallel()
	c := newTestNetwork(t, 3, calm)
	w := &clients{c: c, began: time.Now()}
	w.found()
	w.published(t)
	leader := c.awaitLeader().serverID
	v := c.voters[slices.IndexFunc(c.voters, func(v *voter) bool { return v.index > 0 && v.id != leader })]
	var size uint64
	signs := func() bool { // two of three are enough, so it may have to wait for another checkpoint
		size = w.published(t)
		return v.now().services.Cosigner.Last().Size == size
	}
	c.until("the centre signs", signs)
	v.kill()
	saved := t.TempDir()
	parts := []string{"cosigned.json", "state", "raft"}
	for _, name := range parts {
		if err := os.Rename(v.config().Path(name), filepath.Join(saved, name)); err != nil {
			t.Fatal(err)
		}
		if err := exec.Command("cp", "-a", filepath.Join(saved, name), v.config().Path(name)).Run(); err != nil {
			t.Fatal(err)
		}
	}
	v.start()
	c.until("the centre signs with the others", signs)

	v.kill()
	for _, name := range parts {
		if err := errors.Join(os.RemoveAll(v.config().Path(name)), os.Rename(filepath.Join(saved, name), v.config().Path(name))); err != nil {
			t.Fatal(err)
		}
	}
	v.start()
	root := fixture.RootAt(t, c.voters[0].now().ledger.State(), size-1)
	below := fixture.SignedAt(t, w.logKey, size-1, root)
	c.until("an answer", func() bool {
		line, err := v.now().services.Cosigner.Cosign(t.Context(), below)
		if err == nil {
			t.Fatalf("the centre signs size %d, after %d: %q", size-1, size, line)
		}
		return errors.Is(err, checkpoint.ErrOvertaken)
	})
	w.published(t)
}

// change overwrites a value in the state of a centre that is down.
func (v *voter) change(t *testing.T, key []byte, f func(testing.TB, []byte) []byte) {
	t.Helper()
	dirs, err := filepath.Glob(filepath.Join(v.config().Path("state"), "state-*"))
	if err != nil || len(dirs) != 1 {
		t.Fatalf("state of %s: %v, %v", v.id, dirs, err)
	}
	fixture.ChangeState(t, dirs[0], key, f)
}

// A leader whose tree was changed on its disk has stopped signing the log, and lets another centre lead.
func TestChangedLeaderSignsNothing(t *testing.T) {
	t.Parallel()
	c := newTestNetwork(t, 3, calm)
	w := &clients{c: c, began: time.Now()}
	w.found()
	size := w.published(t)
	changed := c.voters[2]
	changed.kill()
	changed.damaged = true
	changed.change(t, []byte{'h', 0, byte(size - 2)}, fixture.FlipLast) // hash of a leaf at the ragged edge
	changed.start()
	c.until("the changed centre leads and notices", func() bool {
		leader := c.awaitLeader()
		if leader.serverID != changed.id {
			_ = leader.raft.TransferLeadership(t.Context(), changed.id) // it may be behind
		} else if cp, err := leader.ledger.State().LatestCheckpoint(); err == nil && cp.GetSize() == leader.ledger.State().Size() { // then it has nothing to sign
			w.register(t.Context(), 0, w.submit(0, 1, false))
		}
		return slices.ContainsFunc(changed.now().incidentTexts(), func(said string) bool {
			return strings.Contains(said, "has stopped signing the log") && strings.Contains(said, "was changed")
		})
	})
	w.published(t)
	for _, v := range c.voters[:2] { // as leaders they may have heard of the change, which is right
		if got := alarmsOf(v); strings.Contains(got, "what "+changed.id+" says") {
			t.Errorf("%s was asked to countersign a fork: %q", v.id, got)
		}
	}
}
