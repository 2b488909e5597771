package storedbag

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore"
	"dengbei/chunkstore/archive"
	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/repository"
	"dengbei/chunkstore/restore"
	"dengbei/node/internal/fixture"
	"dengbei/registry/intake"
)

func flipBit(t *testing.T, path string, at int64) {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	b[at] ^= 1
	if err := errors.Join(os.Remove(path), os.WriteFile(path, b, 0o600)); err != nil {
		t.Fatal(err)
	}
}

// Files are read in batches, alone, and with their blobs loaded ahead. Each way names the file that is wrong, and no other.
func TestBagCheckNamesTheWrongFile(t *testing.T) {
	ctx, dir, noise := t.Context(), t.TempDir(), rand.NewChaCha8([32]byte{})
	if err := os.Mkdir(filepath.Join(dir, "data"), 0o700); err != nil {
		t.Fatal(err)
	}
	sizes := []int{300, 250_000, 2_000_000, 40_000, 0}
	for range batchFiles {
		sizes = append(sizes, 100)
	}
	rec := fixture.Submission("x").Records[0]
	rec.Files = nil
	for i, size := range sizes {
		b, name := make([]byte, size), fmt.Sprintf("%03d", i)
		noise.Read(b)
		rec.Files = append(rec.Files, intake.File{Path: name, SizeBytes: int64(size), SHA256: digest.Of(b), SM3: digest.OfSM3(b)})
		if err := os.WriteFile(filepath.Join(dir, "data", name), b, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	files, err := chunkstore.Create(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	repo, err := repository.Init(ctx, files, "secret", repository.Options{Scrypt: repository.Scrypt{N: 2, R: 8, P: 1}, Chunks: repository.DatabaseChunks()})
	if err != nil {
		t.Fatal(err)
	}
	var snapshot digest.Digest
	var want intake.BagDigests
	backUp := func() {
		t.Helper()
		if want, err = intake.WriteBag(dir, &rec, intake.BagInfo{Submission: digest.Of(nil), Registrant: "330000/unit", At: time.Unix(0, 0)}); err != nil {
			t.Fatal(err)
		}
		result, err := archive.Backup(ctx, repo, archive.Options{Roots: []archive.Root{{Path: "/bag", Source: dir}}})
		if err != nil {
			t.Fatal(err)
		}
		snapshot = result.SnapshotID
	}
	const wrong = 4 // the first files
	expect := func(what string, sm3 bool, bad int) {
		t.Helper()
		sound, _, err := BagCheck{Repo: repo, SM3: sm3}.Run(ctx, snapshot, "/bag", want)
		if sound != uint64(len(sizes)-bad) || (err == nil) != (bad == 0) {
			t.Fatalf("%s, SM3 %t: %d sound files, %v; want all but %d", what, sm3, sound, err, bad)
		}
		for i := range bad {
			if !strings.Contains(err.Error(), "data/"+rec.Files[i].Path+": ") {
				t.Errorf("%s, SM3 %t: %v; want %s named", what, sm3, err, rec.Files[i].Path)
			}
		}
	}
	backUp()
	expect("sound", false, 0)
	expect("sound", true, 0)

	flipInPacks := func() {
		for _, f := range rec.Files[:wrong] {
			node, err := restore.Find(ctx, repo, snapshot, "/bag/data/"+f.Path)
			if err != nil {
				t.Fatal(err)
			}
			at := repo.Locate(repository.DataBlob, node.Content[len(node.Content)-1])[0]
			flipBit(t, filepath.Join(files.Dir(), "data", at.Pack.ID.Hex()[:2], at.Pack.ID.Hex()), int64(at.Blob.Offset+at.Blob.Length/2))
		}
	}
	flipInPacks()
	expect("damaged packs", false, wrong)
	flipInPacks()

	for i := range wrong {
		rec.Files[i].SM3 = digest.OfSM3(nil)
	}
	backUp()
	expect("another SM3 is certified", true, wrong)

	for _, f := range rec.Files[:wrong] {
		flipBit(t, filepath.Join(dir, "data", f.Path), f.SizeBytes/2)
	}
	backUp()
	expect("damaged before the backup", false, wrong)
}
