package storage_test

import (
	"testing"

	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/storagetest"
	"dengbei/node/internal/host/datadir"
)

// A surplus copy can wait for its deletion so long that its holder takes over its owner.
func TestOwnRepositoryIsNeverErasedAsSurplus(t *testing.T) {
	t.Parallel()
	o, _, packs := storagetest.NewScrubbed(t, "one")
	store, err := o.Holdings.Store(fixture.Owned, true)
	fixture.Must(t, err)
	for f := range o.Set.Files() {
		storagetest.Put(t, store, f, o.Files[f.Name])
	}
	leaving := struct {
		Repositories []string `json:"repositories"`
	}{[]string{fixture.Owned}}
	fixture.Must(t, datadir.SaveProgress(o.Config, "orders", "surplus-copies", leaving))
	fixture.Must(t, o.Storage.FollowAll(t.Context()))
	if !o.Here(t)[packs[0].Name] {
		t.Error("the pack was erased")
	}
}
