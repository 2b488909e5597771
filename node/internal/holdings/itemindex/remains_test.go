package itemindex

import (
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"strings"
	"testing"

	"dengbei/registry/item"
	"dengbei/registry/tlog"
)

// With many records SQLite moves rows between pages, and leaves copies behind.
func TestNothingStaysOfManyDestroyedRecords(t *testing.T) {
	if testing.Short() {
		t.Skip("destroys 200 records one by one")
	}
	t.Parallel()
	a, random := newArchive(t), rand.New(rand.NewPCG(1, 1))
	mark := func(i int) string { return fmt.Sprintf("marking%04d", i) }
	var records []uint64
	for i := range 300 {
		padding := strings.Repeat(" ", random.IntN(600))
		records = append(records, a.register(finance, item.Item{Title: mark(i) + padding, Files: a.file(fmt.Sprint(i), mark(i)+padding+"end")}))
		if i%100 < 20 {
			a.fill()
		}
	}
	a.fill()
	destroyed, anyMark := map[string]bool{}, regexp.MustCompile(`marking\d{4}`)
	for _, i := range random.Perm(len(records))[:200] {
		a.log.end(records[i], tlog.LeafDestruction)
		a.fill()
		destroyed[mark(i)] = true
		content, err := os.ReadFile(a.path())
		a.must(err)
		err = a.update(t.Context(), func(w *writer) error {
			w.exec("UPDATE item SET stale = 1") // later writes bring cached pages into the WAL
			w.exec("UPDATE item SET stale = 0")
			return nil
		})
		a.must(err)
		wal, err := os.ReadFile(a.path() + "-wal")
		a.must(err)
		found := anyMark.FindAll(append(content, wal...), -1)
		if len(found) < len(records)-len(destroyed) {
			t.Fatalf("only %d marks are found; want those of the kept records", len(found))
		}
		for _, w := range found {
			if destroyed[string(w)] {
				t.Fatalf("%s is still in the files", w)
			}
		}
	}
}
