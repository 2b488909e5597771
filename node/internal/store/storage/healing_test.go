package storage

import (
	"errors"
	"os"
	"syscall"
	"testing"

	"dengbei/node/internal/fixture"
	"dengbei/node/internal/store/filestore"
)

// A document that the disk cannot read is to be fetched again, like one that was changed.
func TestDocumentsThatCannotBeRead(t *testing.T) {
	if _, err := os.ReadFile("/proc/self/mem"); !errors.Is(err, syscall.EIO) {
		t.Skip("NOT CHECKED: there is no file here that gives EIO:", err)
	}
	docs, err := filestore.OpenDocuments(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	d, err := docs.PutBytes(fixture.Owned, []byte("report"))
	if err != nil {
		t.Fatal(err)
	}
	path := docs.Path(fixture.Owned, d)
	if err := errors.Join(os.Remove(path), os.Symlink("/proc/self/mem", path)); err != nil {
		t.Fatal(err)
	}
	if _, ok, err := (&filestore.Store{ID: fixture.Owned, Docs: docs}).Has(t.Context(), filestore.DocumentName(d)); ok || err != nil {
		t.Errorf("Has = %t, %v; want it missing", ok, err)
	}
	if _, err := docs.PutBytes(fixture.Owned, []byte("report")); err != nil {
		t.Fatal(err)
	}
	if b, err := docs.Get(fixture.Owned, d); string(b) != "report" {
		t.Errorf("after it was put again it is %q, %v", b, err)
	}
}
