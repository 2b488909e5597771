//go:build e2e

package e2e

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/deploy/e2e/network"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/intake"
)

// TestKilledBeforeTheAnswer kills a county that does not know yet that its submissions are registered. It proposes them
// again, and gets the numbers that they have.
func TestKilledBeforeTheAnswer(t *testing.T) {
	t.Parallel()
	const county, count, looks = "330282", 300, 1000
	n := someOfFive(t, "330000", "330100", county)
	c, other := n.Centre(county), n.Centre("330100")
	all := pack(t, []*network.Centre{c}, "应答之前", count)
	l := handIn(t.Context(), all, 16)

	// The moment between the two lasts milliseconds: the county is stopped until one such is found.
	unaware := map[string]string{} // number by submission
	for look := 0; len(unaware) == 0; look++ {
		if look == looks {
			t.Fatalf("%s was never between a registration and its answer in %d looks", county, looks)
		}
		time.Sleep(time.Duration(look%10) * time.Millisecond) // other moments, not a wait for anything
		c.Freeze(t)
		for _, id := range snapshotted(t, c) {
			r, err := other.Registrar.Records.Show(t.Context(), &nodepb.ShowRecordRequest{Number: id})
			if err == nil {
				unaware[id] = r.GetRecord().GetNumber()
			} else if !errors.Is(err, registry.ErrNotFound) {
				t.Fatal(err)
			}
		}
		if len(unaware) == 0 {
			c.Thaw(t)
		}
	}
	c.Kill(t)
	t.Logf("%s was killed and did not know of %d of its registrations", county, len(unaware))

	c.Start(t)
	l.wait(t)
	registered(t, n, 2*time.Minute)
	checkLog(t, n, all)
	for _, d := range all {
		if first, ok := unaware[d.ID]; ok && d.number != first {
			t.Errorf("submission %s was registered as %s, and is %s after it was proposed again", d.ID, first, d.number)
		}
	}
}

// snapshotted lists the submissions that a centre's disk says are proposed and not registered. The centre may run.
func snapshotted(t *testing.T, c *network.Centre) (ids []string) {
	t.Helper()
	files, err := filepath.Glob(c.Config.Path("quarantine", "*", "state.json"))
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		if _, err := digest.Parse(filepath.Base(filepath.Dir(file))); err != nil {
			continue // being received
		}
		var s intake.Summary
		b, err := os.ReadFile(file)
		if err == nil {
			err = json.Unmarshal(b, &s)
		}
		if err != nil {
			t.Fatal(err)
		}
		if s.Phase == intake.Snapshotted {
			ids = append(ids, s.ID.Hex())
		}
	}
	return ids
}
