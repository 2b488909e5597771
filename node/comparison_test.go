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
	// compare runs a voter's job until it has compared, and returns whether it has raised the alarm.
	compare := func(v *voter) bool {
		c.until("a comparison", func() bool {
			next, err := v.now().comparer.Job().Run(t.Context())
			return next == 0 || err != nil
		})
		return strings.Contains(alarmsOf(v), replica.Remedy)
	}
	for _, v := range c.voters {
		if compare(v) {
			t.Fatalf("alarms of %s, which is sound: %s", v.id, alarmsOf(v))
		}
	}
	changed := c.voters[2]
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
