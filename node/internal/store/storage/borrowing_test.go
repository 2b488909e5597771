package storage_test

import (
	"testing"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/storagetest"
	"dengbei/node/internal/store/storage"
	"dengbei/registry"
)

func TestWhoBorrows(t *testing.T) {
	t.Parallel()
	o := storagetest.NewOwner(t)
	h := o.Holder(t, "330100")
	_, serial, err := registry.ParseServerID(h.ID)
	if err != nil {
		t.Fatal(err)
	}
	backup := func(text string) string {
		name := o.Backup(t, []byte(text))[0].Name
		if _, err := o.Docs.PutBytes(fixture.Owned, o.Chain[len(o.Chain)-1]); err != nil {
			t.Fatal(err)
		}
		return name
	}
	asks := func(what string, serial uint64, name string, want bool) {
		t.Helper()
		if got, err := o.Storage.Borrows(storage.CopyOf{Holder: "330100", Repository: fixture.Owned}, serial, name); got != want || err != nil {
			t.Errorf("%s: borrows = %t, %v; want %t", what, got, err, want)
		}
	}
	first := backup("config")
	asks("before its first receipt", serial, first, false)
	o.Receipt(t, h)
	second, third := backup("two"), backup("three")
	asks("what was added since", serial, third, false)
	asks("and before that", serial, second, false)
	asks("what this replica does not know yet", serial, "data/"+digest.Of([]byte("four")).Hex(), false)
	asks("after it was enrolled again", serial+1, first, false)
	o.Receipt(t, h)
	asks("what it has confirmed meanwhile", serial, second, true)
	asks("when it has just been named", serial, first, false)
}
