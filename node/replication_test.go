package node

import (
	"testing"

	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/storagetest"
)

// A copy held for another centre keeps a damaged file until there is a sound one, and no longer.
func TestDamagedFilesGoOnceTheyAreReplaced(t *testing.T) {
	t.Parallel()
	o, _, packs := storagetest.NewScrubbed(t, "one")
	store, err := o.Holdings.Store(fixture.Owned, true)
	if err != nil {
		t.Fatal(err)
	}
	storagetest.Put(t, store, packs[0], []byte("one"))
	if err := store.Quarantine(t.Context(), packs[0].Name); err != nil {
		t.Fatal(err)
	}
	observer{&Node{log: o.Log, base: *o.Layer}}.Received(fixture.Owned, "330100-2", packs[0])
	if left, err := store.Files.Damaged(); err != nil || len(left) > 0 {
		t.Errorf("aside lie %v, %v; want nothing", left, err)
	}
}
