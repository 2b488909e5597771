package repository

import (
	"context"
	"errors"
	"io"
	"iter"
	"testing"
	"time"

	"dengbei/chunkstore"
)

// markPacks replaces each index file of r by one that marks its packs.
func markPacks(t *testing.T, r *Repository) {
	t.Helper()
	for f, err := range r.IndexFiles(t.Context()) {
		must(t, err)
		if len(f.Packs) == 0 {
			continue
		}
		n := &IndexFile{PacksToDelete: f.Packs}
		for i := range n.PacksToDelete {
			n.PacksToDelete[i].Time = time.Now()
		}
		_, err := r.SaveIndexFile(t.Context(), n)
		must(t, err)
		must(t, r.Files().Remove(t.Context(), f.Name))
	}
}

// A repository that was opened before others stored packs and marked them does not take those for packs of no index.
func TestAdoptLeavesMarkedPacks(t *testing.T) {
	old, files := newRepo(t, Options{})
	other, err := Open(t.Context(), files, password, Options{})
	must(t, err)
	s := other.NewSession()
	id, _, err := s.SaveBlob(t.Context(), DataBlob, noise("marked", 1000))
	must(t, err)
	must(t, s.Flush(t.Context()))
	must(t, s.Close())
	markPacks(t, other)

	s = old.NewSession()
	defer s.Close()
	if n, err := s.Adopt(t.Context()); n != 0 || err != nil {
		t.Errorf("Adopt() = %d, %v; want no pack", n, err)
	}
	if old.Has(DataBlob, id) {
		t.Error("a blob of a marked pack is found")
	}
}

// replacing is files of which the index files are replaced by others between being listed and being read, as a prune does.
type replacing struct {
	Files
	do func()
}

func (r *replacing) List(ctx context.Context, kind chunkstore.Kind) iter.Seq2[chunkstore.Entry, error] {
	return func(yield func(chunkstore.Entry, error) bool) {
		var all []chunkstore.Entry
		for e, err := range r.Files.List(ctx, kind) {
			if err != nil {
				yield(e, err)
				return
			}
			all = append(all, e)
		}
		if do := r.do; kind == chunkstore.Index && do != nil {
			r.do = nil
			do()
		}
		for _, e := range all {
			if !yield(e, nil) {
				return
			}
		}
	}
}

func TestIndexFilesAreReplacedWhileTheyAreRead(t *testing.T) {
	r, files := newRepo(t, Options{})
	s := r.NewSession()
	id, _, err := s.SaveBlob(t.Context(), DataBlob, noise("there", 1000))
	must(t, err)
	must(t, s.Flush(t.Context()))
	must(t, s.Close())
	again, err := Open(t.Context(), &replacing{files, func() {
		for f, err := range r.IndexFiles(t.Context()) {
			must(t, err)
			must(t, files.Remove(t.Context(), f.Name))
			_, err := r.SaveIndexFile(t.Context(), f)
			must(t, err)
			break
		}
	}}, password, Options{})
	must(t, err)
	if !again.Has(DataBlob, id) || len(again.Unreadable()) != 0 {
		t.Errorf("the blob is not found; unreadable: %v", again.Unreadable())
	}
}

// cramped is files that have room for all but index files while full is set.
type cramped struct {
	Files
	full bool
}

func (c *cramped) Put(ctx context.Context, name chunkstore.Name, r io.Reader) (int64, error) {
	if c.full && name.Kind == chunkstore.Index {
		return 0, chunkstore.ErrFull
	}
	return c.Files.Put(ctx, name, r)
}

// What a session has flushed is found by whoever opens the repository next, whatever became of the session that stored it first.
func TestNothingIsBuiltOnAPackThatNoIndexFileNames(t *testing.T) {
	content := noise("twice", 1000)
	for _, tt := range []struct {
		name            string
		removed, adopts bool
		storedAgain     bool
	}{
		{name: "it is adopted", adopts: true},
		{name: "it is not adopted", storedAgain: true},
		{name: "it is gone", removed: true, adopts: true, storedAgain: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			_, files := newRepo(t, Options{})
			disk := &cramped{files, true}
			r, err := Open(t.Context(), disk, password, Options{})
			must(t, err)
			first := r.NewSession()
			_, _, err = first.SaveBlob(t.Context(), DataBlob, content)
			must(t, err)
			if err := first.Flush(t.Context()); !errors.Is(err, chunkstore.ErrFull) {
				t.Fatalf("Flush() = %v; want a full disk", err)
			}
			must(t, first.Close())
			if tt.removed {
				must(t, files.Remove(t.Context(), first.Added()[0].Name))
			}

			disk.full = false
			second := r.NewSession()
			defer second.Close()
			if tt.adopts {
				_, err := second.Adopt(t.Context())
				must(t, err)
			}
			id, stored, err := second.SaveBlob(t.Context(), DataBlob, content)
			if err != nil || stored != tt.storedAgain {
				t.Errorf("SaveBlob() = %t, %v; want %t", stored, err, tt.storedAgain)
			}
			must(t, second.Flush(t.Context()))
			next, err := Open(t.Context(), files, password, Options{})
			must(t, err)
			_, err = next.LoadBlob(t.Context(), DataBlob, id, nil)
			must(t, err)
		})
	}
}
