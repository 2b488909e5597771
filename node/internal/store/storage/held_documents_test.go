package storage

import (
	"errors"
	"io/fs"
	"testing"

	"dengbei/node/internal/fixture"
	"dengbei/node/internal/store/filestore"
)

func TestPeerGetsNoDocumentOfAnotherRepository(t *testing.T) {
	docs, err := filestore.OpenDocuments(t.TempDir())
	fixture.Must(t, err)
	id, err := docs.PutBytes("330102-important-1", []byte("a report"))
	fixture.Must(t, err)

	if _, _, err := (&Holdings{docs: docs}).OpenDocument(t.Context(), "330102-standard-1", id); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("OpenDocument of another repository's document = %v; want that there is none", err)
	}
}
