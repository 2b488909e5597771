package node

import (
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"dengbei/node/internal/trust/replica"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

// A changed value that is in no leaf leaves the log's root and the state's chain as they are.
func TestReplicaWithOtherContentIsNamed(t *testing.T) {
	t.Parallel()
	c := newTestNetwork(t, 3, calm)
	w := &clients{c: c, began: time.Now()}
	w.found()
	w.published(t)
	alarmed := func(v *voter) bool { return v.now().services.Verdict.Diverged() }
	compare := func(v *voter) bool {
		c.until("a comparison", func() bool {
			c.freeze()() // a replica that is behind would wait for entries that an idle network never makes
			_, err := v.now().services.Comparer.Job().Run(t.Context())
			return err == nil || alarmed(v)
		})
		return alarmed(v)
	}
	agree := func(when string) {
		for _, v := range c.voters {
			if compare(v) {
				t.Fatalf("alarms of %s %s: %s", v.id, when, alarmsOf(v))
			}
		}
	}
	agree("at first")

	changed := c.voters[2]
	if err := changed.now().raft.Snapshot(); err != nil {
		t.Fatal(err)
	}
	changed.lose()
	changed.start()
	agree("after a state was restored from a snapshot")

	changed.diverge(t)
	w.published(t)
	if !compare(changed) {
		t.Fatal("the changed centre does not notice")
	}
	changed.kill()
	changed.start()
	if _, err := changed.now().exportTo(t.TempDir()); !errors.Is(err, rpc.ErrDiverged) || !strings.Contains(err.Error(), replica.Remedy) {
		t.Errorf("export after a restart = %v; want a refusal with the remedy", err)
	}
	c.until("it refuses to lead", func() bool {
		err := c.awaitLeader().raft.TransferLeadership(t.Context(), changed.id)
		return err != nil && strings.Contains(err.Error(), "contradicts")
	})

	l := leftAlone(t)
	if err := os.Rename(changed.config().Path("raft", "verdict.json"), l.cfg.Path("raft", "verdict.json")); err != nil {
		t.Fatal(err)
	}
	s, err := l.recover(t, RecoverOptions{Lost: []string{"330100", "330200", "330300", "330400"}, Reason: "fire", Act: true}, answers{})
	if err != nil || s.Done || !strings.Contains(strings.Join(s.Obstacles, "\n"), "contradicted") {
		t.Errorf("recovery under such a verdict = %+v, %v; want it refused", s, err)
	}
}

// diverge restarts a centre with a field that its member did not have.
func (v *voter) diverge(t *testing.T) {
	v.kill()
	v.damaged = true
	v.change(t, []byte("D"+v.code+"\x00\x00\x00\x00\x00\x00\x00\x03"), func(_ testing.TB, b []byte) []byte { return append(b, 0xf8, 0x7f, 1) })
	v.start()
}

// Neither of two voters that differ knows which is wrong, and the third needs a snapshot.
func TestDisputedSnapshotIsRefused(t *testing.T) {
	t.Parallel()
	c := newTestNetwork(t, 3, calm)
	w := &clients{c: c, began: time.Now()}
	w.found()
	w.published(t)
	c.freeze()()
	sound, late, changed := c.voters[0], c.voters[1], c.voters[2]
	late.kill()
	changed.diverge(t)
	for _, v := range []*voter{sound, changed} {
		w.published(t)
		c.until("the log is cut", func() bool { return v.now().raft.Erase(t.Context(), v.now().fsm.AppliedIndex()) == nil })
		c.until("a dispute", func() bool {
			_, _ = v.now().services.Comparer.Job().Run(t.Context())
			return strings.Contains(alarmsOf(v), "keep them all")
		})
		if v.now().services.Verdict.Diverged() || strings.Contains(alarmsOf(v), replica.Remedy) {
			t.Fatalf("%s is told to give up its state: %s", v.id, alarmsOf(v))
		}
	}
	late.vets = true
	late.start()
	c.until("the snapshot is refused", func() bool { return strings.Contains(alarmsOf(late), "is refused") })

	// People decide. With the wrong one off, nobody contradicts.
	changed.lose()
	late.kill()
	late.start()
	w.published(t)
	confirm := late.now().services.Comparer.ConfirmJob()
	if _, err := confirm.Run(t.Context()); err != nil || !confirm.When() {
		t.Fatalf("comparison with the sender alone = %v, unconfirmed: %t; want it still unconfirmed", err, confirm.When())
	}
	if err := os.RemoveAll(changed.config().Path("raft")); err != nil {
		t.Fatal(err)
	}
	changed.start()
	c.until("the snapshot is confirmed", func() bool {
		_, _ = confirm.Run(t.Context())
		return !confirm.When()
	})
}

func TestDivergedVoterGivesOnlyItsLogToARecovery(t *testing.T) {
	t.Parallel()
	l := leftAlone(t)
	a := answers{log: l.longerLog(t), positions: map[string]*nodepb.PositionReply{
		"330100-2": l.as(func(p *nodepb.PositionReply) { p.LastIndex, p.Diverged = p.LastIndex+1, true }), "330200-3": l.as(nil),
	}}
	s, err := l.recover(t, RecoverOptions{Lost: []string{"330300", "330400"}, Reason: "fire", From: "330100", Act: true}, a)
	if err != nil || s.From != "330100-2" || !s.Done || s.SkippedSerials > 0 {
		t.Errorf("survey %+v, %v; want to go on here with the log of 330100, and without a jump", s, err)
	}
}
