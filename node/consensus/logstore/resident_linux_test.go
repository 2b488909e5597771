package logstore

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"
)

// residentKiB returns how much of a file's mapping is in this process's memory.
func residentKiB(t *testing.T, path string) (n int) {
	all, err := os.ReadFile("/proc/self/smaps")
	_, mapping, _ := strings.Cut(string(all), path+"\n")
	_, rss, _ := strings.Cut(mapping, "\nRss:")
	_, errScan := fmt.Sscan(rss, &n)
	must(t, err, errScan)
	return n
}

func TestReadingTheLogDoesNotKeepItInMemory(t *testing.T) {
	const count, size = 16_000, 3000
	d := directory(t.TempDir())
	s, err := d.open()
	must(t, err)
	all := entries(1, 1, slices.Repeat([]int{size}, count)...)
	must(t, s.StoreLogs(all), s.Close())
	s, err = d.open()
	must(t, err)
	defer s.Close()
	for i, want := range all {
		if i%4000 == 0 {
			if got := residentKiB(t, filepath.Join(string(d), BoltFile)); got > count*size/1024/2 {
				t.Fatalf("%d KiB are resident after %d entries", got, i)
			}
		}
		var e raft.Log
		if err := s.GetLog(want.Index, &e); err != nil || !bytes.Equal(e.Data, want.Data) {
			t.Fatalf("entry %d differs: %v", want.Index, err)
		}
	}
}

func TestFreeListThatNamesAUsedPageIsDamage(t *testing.T) {
	d, s, _ := written(t)
	must(t, s.Close())
	path := filepath.Join(string(d), BoltFile)
	content, errRead := os.ReadFile(path)
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{ReadOnly: true})
	must(t, errRead, err)
	must(t, db.View(func(tx *bbolt.Tx) error {
		size, order := db.Info().PageSize, binary.NativeEndian
		list := int(order.Uint64(content[tx.ID()%metaPages*size+metaFreeList:]))
		order.PutUint64(content[list*size+pageHeaderBytes:], uint64(tx.Cursor().Bucket().Root()))
		return nil
	}), db.Close(), os.WriteFile(path, content, 0o600))
	if _, err := d.open(); !errors.Is(err, ErrDamaged) {
		t.Fatalf("got %v, want %v", err, ErrDamaged)
	}
}
