package payload

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"dengbei/chunkstore"
	"dengbei/chunkstore/archive"
	"dengbei/chunkstore/repository"
	"dengbei/chunkstore/restore"
)

func TestOnlyALongFolderIsKept(t *testing.T) {
	ctx := t.Context()
	files, err := chunkstore.Create(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	repo, err := repository.Init(ctx, files, "secret", repository.Options{Scrypt: repository.Scrypt{N: 2, R: 8, P: 1}})
	if err != nil {
		t.Fatal(err)
	}

	for entries, isKept := range map[int]bool{longFolder - 1: false, longFolder: true} {
		dir := t.TempDir()
		for i := range entries {
			if err := os.WriteFile(filepath.Join(dir, fmt.Sprint(i)), nil, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		backup, err := archive.Backup(ctx, repo, archive.Options{Roots: []archive.Root{{Path: "/data", Source: dir}}})
		if err != nil {
			t.Fatal(err)
		}
		node, err := restore.Find(ctx, repo, backup.SnapshotID, "/data")
		if err != nil {
			t.Fatal(err)
		}

		var folders Folders
		load := func() *repository.Tree {
			tree, err := folders.load(ctx, repo, *node.Subtree)
			if err != nil || len(tree.Nodes) != entries {
				t.Fatalf("load = %v, %v; want %d entries", tree, err, entries)
			}
			return tree
		}
		first := load()
		if isSame := load() == first; isSame != isKept {
			t.Errorf("a folder of %d entries is kept: %t", entries, isSame)
		}
		if folders.forget(); load() == first {
			t.Errorf("a folder of %d entries outlasts the idle time", entries)
		}
	}
}
