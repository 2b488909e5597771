package filestore

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"dengbei/chunkstore"
	"dengbei/chunkstore/digest"
	"dengbei/node/internal/fixture"
	"dengbei/replication"
	"dengbei/replication/manifest"
	"dengbei/replication/replicationtest"
)

func newTestStore(t *testing.T) (*Store, string) {
	t.Helper()
	dir := t.TempDir()
	files, err := chunkstore.Create(filepath.Join(dir, "repository"))
	if err != nil {
		t.Fatal(err)
	}
	docs, err := OpenDocuments(filepath.Join(dir, "documents"))
	if err != nil {
		t.Fatal(err)
	}
	return &Store{ID: "330102-standard-1", Files: files, Docs: docs, Config: digest.Of([]byte("config"))}, dir
}

func TestBackupStoreKeepsFilesAndDocumentsByName(t *testing.T) {
	ctx := context.Background()
	s, _ := newTestStore(t)
	pack := make([]byte, 300<<10)
	rand.Read(pack)
	report := []byte(`{"overall":"PASS"}`)
	for _, f := range []struct {
		file    manifest.File
		content []byte
	}{
		{fixture.FileOf(t, "data/"+digest.Of(pack).Hex(), pack), pack},
		{fixture.FileOf(t, "config", []byte("config")), []byte("config")},
		{fixture.FileOf(t, DocumentName(digest.Of(report)), report), report},
	} {
		in, err := s.Receive(ctx, f.file)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := in.Write(f.content); err != nil {
			t.Fatal(err)
		}
		if _, ok, err := s.Has(ctx, f.file.Name); ok || err != nil {
			t.Errorf("Has(%s) before Commit = %v, %v; want false", f.file.Name, ok, err)
		}
		if err := in.Commit(ctx); err != nil {
			t.Fatal(err)
		}
		if size, ok, err := s.Has(ctx, f.file.Name); !ok || err != nil || size != f.file.SizeBytes {
			t.Errorf("Has(%s) = %d, %v, %v; want %d, true", f.file.Name, size, ok, err, f.file.SizeBytes)
		}
		content, size, err := s.Content(ctx, f.file.Name)
		if err != nil {
			t.Fatal(err)
		}
		got, err := io.ReadAll(io.NewSectionReader(content, 0, size))
		if err := errors.Join(err, content.Close()); err != nil || !bytes.Equal(got, f.content) {
			t.Errorf("content(%s) = %d bytes, %v; want what was stored", f.file.Name, len(got), err)
		}
	}
}

func TestBackupStoreConforms(t *testing.T) {
	replicationtest.RunStore(t, func(t *testing.T, before replication.Store) replication.Store {
		if s, ok := before.(*Store); ok { // as after a restart
			files, err := chunkstore.Open(s.Files.Dir())
			if err != nil {
				t.Fatal(err)
			}
			return &Store{ID: s.ID, Files: files, Docs: s.Docs, Config: s.Config}
		}
		s, _ := newTestStore(t)
		s.Config = replicationtest.File("config", bytes.Repeat([]byte("0123456789abcdef"), 10_000)).SHA256 // as the suite's config
		return s
	})
}

func TestBackupStoreRefusesOtherBytes(t *testing.T) {
	ctx := context.Background()
	s, _ := newTestStore(t)
	report := []byte("a report")
	in, err := s.Receive(ctx, fixture.FileOf(t, DocumentName(digest.Of(report)), report))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := in.Write([]byte("b report")); err != nil {
		t.Fatal(err)
	}
	if err := in.Commit(ctx); !errors.Is(err, digest.ErrMismatch) {
		t.Errorf("Commit of other bytes = %v; want ErrMismatch", err)
	}
	if _, ok, _ := s.Has(ctx, DocumentName(digest.Of(report))); ok {
		t.Error("a document whose bytes were wrong is stored")
	}
}

func TestBackupStoreTellsWhatReplicationActsOn(t *testing.T) {
	for _, tt := range []struct{ give, want error }{
		{chunkstore.ErrFull, replication.ErrFull},
		{chunkstore.ErrBusy, replication.ErrBusy},
		{fs.ErrNotExist, fs.ErrNotExist},
	} {
		if got := StoreError(tt.give); !errors.Is(got, tt.want) || !errors.Is(got, tt.give) {
			t.Errorf("StoreError(%v) = %v; want one that matches both it and %v", tt.give, got, tt.want)
		}
	}
}

// TestDocumentsBelongToARepository: who may read one repository, and knows the digest of a report in another, gets nothing.
func TestDocumentsBelongToARepository(t *testing.T) {
	ctx := context.Background()
	s, _ := newTestStore(t)
	other := &Store{ID: "330102-important-1", Files: s.Files, Docs: s.Docs}
	id, err := s.Docs.PutBytes(other.ID, []byte("a report"))
	if err != nil {
		t.Fatal(err)
	}
	name := DocumentName(id)
	if _, _, err := other.Content(ctx, name); err != nil {
		t.Errorf("content of the repository's own document = %v; want it", err)
	}
	if _, _, err := s.Content(ctx, name); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("content of another repository's document = %v; want that there is none", err)
	}
	if _, ok, err := s.Has(ctx, name); ok || err != nil {
		t.Errorf("Has of another repository's document = %v, %v; want false", ok, err)
	}
}

func TestDocumentsNoticeRot(t *testing.T) {
	const repository = "330102-standard-1"
	dir := t.TempDir()
	docs, err := OpenDocuments(dir)
	if err != nil {
		t.Fatal(err)
	}
	id, err := docs.PutBytes(repository, []byte("manifest"))
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(docs.Path(repository, id), []byte("manifesT"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := docs.Get(repository, id); !errors.Is(err, digest.ErrMismatch) {
		t.Errorf("Get of a rotten document = %v; want ErrMismatch", err)
	}
	store := &Store{ID: repository, Docs: docs}
	if _, ok, err := store.Has(context.Background(), DocumentName(id)); ok || err != nil {
		t.Errorf("Has of a rotten document = %v, %v; want false, so that it is fetched again", ok, err)
	}
	if _, err := docs.PutBytes(repository, []byte("manifest")); err != nil {
		t.Fatal(err)
	}
	if _, err := docs.Get(repository, id); err != nil {
		t.Errorf("Get after it was put again = %v; want it whole", err)
	}
	left := filepath.Join(dir, repository, id.Hex()[:2], ".tmp-crash")
	if err := os.WriteFile(left, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := OpenDocuments(dir); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(left); !errors.Is(err, fs.ErrNotExist) {
		t.Error("what a crash left is still there after opening")
	}
}

func TestCopiesLeaveRoomForTheRegistry(t *testing.T) {
	s, _ := newTestStore(t)
	s.Reserve = 1 << 62
	if _, err := s.Receive(t.Context(), fixture.FileOf(t, "data/"+digest.Of(nil).Hex(), nil)); !errors.Is(err, replication.ErrFull) {
		t.Errorf("Receive of an off-site copy = %v; want ErrFull", err)
	}
}

func TestADocumentIsVerifiedAndServedFromItsFile(t *testing.T) {
	s, _ := newTestStore(t)
	report := bytes.Repeat([]byte("report "), 1<<20)
	id, err := s.Docs.PutBytes(s.ID, report)
	if err != nil {
		t.Fatal(err)
	}

	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	content, size, err := s.Docs.Content(s.ID, id)
	runtime.ReadMemStats(&after)
	if err != nil {
		t.Fatal(err)
	}
	got, err := io.ReadAll(io.NewSectionReader(content, 0, size))
	if err := errors.Join(err, content.Close()); err != nil || !bytes.Equal(got, report) {
		t.Errorf("%d bytes are served, %v; want the %d of the document", len(got), err, len(report))
	}
	if allocated := after.TotalAlloc - before.TotalAlloc; allocated >= uint64(len(report)) {
		t.Errorf("%d bytes allocated to serve %d", allocated, len(report))
	}

	if err := os.WriteFile(s.Docs.Path(s.ID, id), report[1:], 0o600); err != nil {
		t.Fatal(err)
	}
	if _, _, err := s.Docs.Content(s.ID, id); !errors.Is(err, digest.ErrMismatch) {
		t.Errorf("Content of a damaged document = %v; want ErrMismatch", err)
	}
}
