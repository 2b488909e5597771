package storage_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"dengbei/node/config"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/storagetest"
	"dengbei/node/internal/store/assignment"
	"dengbei/node/internal/store/storage"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/replication"
)

func TestCachedPlansFollowTheRegistry(t *testing.T) {
	t.Parallel()
	o := storagetest.NewOwner(t)
	holders := []*storagetest.Holder{o.Holder(t, "330100"), o.Holder(t, "330200"), o.Holder(t, "330300")}
	var cache assignment.Cache
	check := func(what string) {
		t.Helper()
		cached, err := cache.Read(o.State)
		if err != nil {
			t.Fatal(err)
		}
		fresh, err := assignment.Read(&o.State.Reader)
		if err != nil {
			t.Fatal(err)
		}
		for _, h := range holders {
			code, _, _ := strings.Cut(h.ID, "-")
			got, _ := cached.At(code)
			if want, err := fresh.At(code); err != nil || describeKept(got) != describeKept(want) {
				t.Errorf("%s: %s keeps %s; want %s, %v", what, code, describeKept(got), describeKept(want), err)
			}
		}
	}
	check("at first")
	o.Backup(t, []byte("config"), []byte("one"))
	check("after a backup")
	for _, h := range holders {
		o.Receipt(t, h)
		check("after a receipt")
	}
	for _, code := range []string{"330100", "330200"} {
		o.Apply(t, &registrypb.Command{Kind: &registrypb.Command_PutAgreement{PutAgreement: &registrypb.PutAgreement{
			Agreement: &registrypb.Agreement{Id: code, Owner: "330000", Holder: code, Ended: true}, By: code}}})
		check("after an agreement has ended")
	}
	revision := o.State.Revision(fixture.Owned)
	o.Repository(t, 2)
	check("with another repository")
	if o.State.Revision(fixture.Owned) != revision {
		t.Error("another repository has the first one planned again")
	}
	if o.Backup(t, []byte("two")); o.State.Revision(fixture.Owned) == revision {
		t.Error("a backup does not have its repository planned again")
	}
}

func describeKept(all []assignment.Kept) (s string) {
	for _, k := range all {
		s += fmt.Sprintf("%s (agreed: %t) ", k.GetId(), k.Agreed)
	}
	return s
}

// What a holder is asked for with every change of the registry must not grow with what it has held for years.
func TestHoldingsTellWhatIsMissing(t *testing.T) {
	t.Parallel()
	o := storagetest.NewOwner(t)
	holder := o.Holder(t, "330100")
	_, serial, err := registry.ParseServerID(holder.ID)
	if err != nil {
		t.Fatal(err)
	}
	h := storage.NewHoldings(config.Config{Centre: "330100"}, o.Ledger, nil, nil, nil, serial)
	sequences := func() []uint64 {
		t.Helper()
		all, err := h.Holdings(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if len(all) != 1 {
			return nil
		}
		if n := len(all[0].Manifests); n > 1 && all[0].Manifests[n-1].Parent != all[0].Manifests[n-2].Digest {
			t.Errorf("manifest %d does not follow the one before it", n)
		}
		return slices.Collect(func(yield func(uint64) bool) {
			for _, m := range all[0].Manifests {
				if !yield(m.Sequence) {
					return
				}
			}
		})
	}
	want := func(what string, want ...uint64) {
		t.Helper()
		if got := sequences(); !slices.Equal(got, want) {
			t.Errorf("%s: manifests %d; want %d", what, got, want)
		}
	}
	want("nothing was backed up")
	o.Backup(t, []byte("config"), []byte("one"))
	o.Backup(t, []byte("two"))
	want("nothing is held", 1, 2)
	o.Backup(t, []byte("three"))
	want("one more came", 1, 2, 3)
	o.Receipt(t, holder)
	want("all is held", 3)
	if all, err := h.Holdings(t.Context()); err != nil || len(replication.Plan(all, nil, nil)) != 0 {
		t.Errorf("there is something to do: %v, %v", all, err)
	}
	o.Backup(t, []byte("four"))
	want("something new came", 1, 2, 3, 4)
}
