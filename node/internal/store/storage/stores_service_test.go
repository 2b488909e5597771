package storage_test

import (
	"errors"
	"io/fs"
	"syscall"
	"testing"

	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/storagetest"
	"dengbei/node/internal/store/filestore"
	"dengbei/replication"
)

// A recovery counts as lost what everybody answers not to have: an answer must not be given for lack of knowledge.
func TestServingTellsAbsentFromUnknown(t *testing.T) {
	t.Parallel()
	o := storagetest.NewOwner(t)
	files := o.Backup(t, []byte("pack"))
	open := func() error {
		_, _, err := o.Holdings.OpenContent(t.Context(), fixture.Owned, files[0].Name)
		return err
	}
	if err := open(); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a repository of which nothing has come: %v; want that the file is not there", err)
	}
	if err := o.State.Close(); err != nil {
		t.Fatal(err)
	}
	if err := open(); !errors.Is(err, replication.ErrLater) {
		t.Errorf("while another state is put in place: %v; want ErrLater", err)
	}
	if err := filestore.ServeError(&fs.PathError{Op: "open", Err: syscall.EMFILE}); !errors.Is(err, replication.ErrLater) {
		t.Errorf("without a file descriptor: %v; want ErrLater", err)
	}
}
