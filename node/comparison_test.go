package node

import (
	"strings"
	"testing"
	"time"

	"dengbei/node/internal/replica"
)

// A changed value that is in no leaf leaves the log's root and the state's chain as they are.
func TestReplicaWithOtherContentIsNamed(t *testing.T) {
	t.Parallel()
	c := newTestNetwork(t, 3, calm)
	w := &clients{c: c, began: time.Now()}
	w.found()
	w.published(t)
	alarmed := func(v *voter) bool { return strings.Contains(alarmsOf(v), replica.Remedy) }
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

	changed.kill()
	changed.damaged = true
	changed.change(t, []byte("D"+changed.code+"\x00\x00\x00\x00\x00\x00\x00\x03"), func(t testing.TB, b []byte) []byte {
		return append(b, 0xf8, 0x7f, 1) // a field that the member did not have
	})
	changed.start()
	w.published(t)
	if !compare(changed) {
		t.Errorf("alarms of the changed centre: %q; want the remedy", alarmsOf(changed))
	}
}
