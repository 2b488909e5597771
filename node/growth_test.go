package node

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"dengbei/chunkstore"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/store/storage"
	"dengbei/registry/registrypb"
)

// A backup that listed the repository would find its index files missing, and one that read them would not get on.
func TestOneMoreSubmissionReadsNothingThatIsStored(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	for i := range 3 {
		c.Accepted(t, fmt.Sprint("earlier ", i))
		c.Register(t)
	}
	own, err := c.base.Repos.Class(t.Context(), storage.DefaultClass)
	if err != nil {
		t.Fatal(err)
	}
	before := c.RegisteredFiles(t, own)
	for f := range before.Files() {
		if strings.HasPrefix(f.Name, "index/") || strings.HasPrefix(f.Name, "snapshots/") {
			if err := os.Remove(filepath.Join(own.Files.Dir(), f.Name)); err != nil {
				t.Fatal(err)
			}
		}
	}
	id := c.Accepted(t, "one more")
	c.Register(t)
	c.Readable(t, id, "one more")

	after, added := c.RegisteredFiles(t, own), map[string]int{}
	for f := range after.Files() {
		if _, old := before.File(f.Name); !old {
			added[filepath.Dir(f.Name)]++
		}
	}
	if got, want := fmt.Sprint(added), "map[data:2 documents:1 index:1 snapshots:1]"; got != want {
		t.Errorf("a small submission adds %s; want %s", got, want)
	}
	for _, kind := range []chunkstore.Kind{chunkstore.Pack, chunkstore.Index, chunkstore.Snapshot} {
		for e, err := range own.Files.List(t.Context(), kind) {
			if _, ok := after.File(e.Name.String()); err != nil || !ok {
				t.Errorf("no manifest names %s: %v", e.Name, err)
			}
		}
	}
}

func TestIndexFilesAreMerged(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	w := newOrderNetwork(t)
	holder := w.addHolder(t, "330100", oneDay)
	var records []*registrypb.Record
	for i := range 16 {
		records = append(records, w.Expired(t, fmt.Sprint("record ", i))...)
	}
	indexFiles := func(n *Node) int {
		names, _ := n.onDisk(t, records[0].GetRepository())
		return len(slices.DeleteFunc(names, func(name string) bool { return !strings.HasPrefix(name, "index/") }))
	}
	w.reclaim(t)
	if own, held := indexFiles(w.Node), indexFiles(holder); own != 1 || held != 17 {
		t.Errorf("the owner has %d index files, the holder %d; want one, and the old 16 beside it", own, held)
	}
	w.pass(t, oneDay)
	w.settle(t)
	if held := indexFiles(holder); held != 1 {
		t.Errorf("after its wait the holder has %d index files; want one", held)
	}
	records = append(records, w.Expired(t, "record 0", "a later one")...)
	w.settle(t)
	w.Sound(t)
	for _, r := range records {
		if err := w.Restore(t, r.GetNumber()); err != nil {
			t.Error(err)
		}
	}
}
