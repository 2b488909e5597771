package integration

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"dengbei/chunkstore"
	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/repository"
	"dengbei/node/identity"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

func TestKeptItemsComeBackFromACarrierFromBeforeTheirDisposal(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	for name, tt := range map[string]struct{ late, between, listApart, orders bool }{
		"the carrier comes first":              {},
		"the carrier comes after the recovery": {late: true},
		"the carrier knows one of two orders":  {between: true},
		"the list has a snapshot of its own":   {listApart: true},
		"the orders are lost too":              {orders: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, secret := newTestCentre(t, servicetest.Waiting(0)), identity.Secret{1}
			reportLevel(t, c.Centre)
			items := servicetest.NewItemDisposal(t, c.Centre)
			var rec *registrypb.Record
			if tt.listApart {
				rec = c.WithoutLists(t, intake.Record{Title: "文书档案", Form: "table"}, servicetest.MixedDelivery())
				c.ListItems(t)
			} else {
				rec = items.Listed("table", servicetest.MixedDelivery())
			}
			must(t, c.Recovery.Escrow(t.Context(), secret, 2, 3))
			c.Permit(t, "unit")
			listed, err := c.Ledger.State().ItemRootOf(rec.GetSeq())
			must(t, err)

			if tt.between {
				items.Destroy(servicetest.ItemID(rec, 2))
			}
			disc := c.writeDisc(t)
			if !tt.between {
				items.Destroy(servicetest.ItemID(rec, 2))
			}
			items.Destroy(servicetest.ItemID(rec, 3))

			held := filepath.Join(t.TempDir(), "documents")
			must(t, os.CopyFS(held, os.DirFS(c.Config.Path("documents"))))
			c.Burn(t)
			if !tt.orders {
				must(t, os.CopyFS(c.Config.Path("documents"), os.DirFS(held)))
			}
			recoverAll := func() {
				must(t, errorOf(c.Recovery.Recover(c.Caller(t, "operator", identity.Operator), &secret, nil, servicetest.Quiet)))
			}
			if tt.late {
				recoverAll()
			}
			c.bring(t, disc)
			recoverAll()

			if rec = items.Current(rec); c.Losses.Of(rec) {
				t.Fatal("the record counts as lost")
			}
			c.ListItems(t)
			must(t, c.Restore(t, rec.GetNumber()))
			if root, err := c.Ledger.State().ItemRootOf(rec.GetSeq()); err != nil || !slices.Equal(root.GetRoot(), listed.GetRoot()) {
				t.Errorf("the item root is %v, %v; want the one that the orders count in", root, err)
			}

			bag, err := c.Repos.OpenBag(t.Context(), rec)
			must(t, err)
			noted, err := bag.Destroyed(t.Context())
			if got := slices.Sorted(maps.Keys(noted)); err != nil || !slices.Equal(got, []string{"data/值班/100%.txt", "data/通知.txt"}) {
				t.Errorf("the notes list %q, %v; want the files that only the destroyed items had", got, err)
			}
			snapshot, err := digest.Parse(rec.GetSnapshot())
			must(t, err)
			if files, _, err := bag.Check.Run(t.Context(), snapshot, "/"+rec.GetContent().GetPath(), bag.Want); files != 5 || err != nil {
				t.Errorf("the bag has %d files, %v; want 5 of 7", files, err)
			}
			if !tt.orders { // else nobody knows which packs they have released
				c.wantInNoPack(t, "当夜无事", "周一开会")
			}
		})
	}
}

func (c *testCentre) wantInNoPack(t *testing.T, contents ...string) {
	t.Helper()
	own, err := c.Repos.Registered(t.Context(), fixture.Owned)
	must(t, err)
	for e, err := range own.Files.List(t.Context(), chunkstore.Pack) {
		must(t, err)
		blobs, err := own.Repo.PackHeader(t.Context(), e.Name, e.SizeBytes)
		must(t, err)
		for _, content := range contents {
			if slices.ContainsFunc(blobs, func(b repository.PackedBlob) bool { return b.ID == repository.IDOf(digest.Of([]byte(content))) }) {
				t.Errorf("%s has %q", e.Name, content)
			}
		}
	}
}
