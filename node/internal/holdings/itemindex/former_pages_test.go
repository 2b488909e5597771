package itemindex

import (
	"errors"
	"testing"
	"time"

	"dengbei/node/internal/render"
	"dengbei/registry/item"
)

type fakePages struct {
	full            bool
	written, synced int
}

func (p *fakePages) Copy(_, _ string, pages []render.Scan, _ func() bool) error {
	if p.full {
		return errors.New("the disk is full")
	}
	p.written += len(pages)
	return nil
}

func (p *fakePages) Sync() error {
	p.synced = p.written
	return nil
}

func TestPagesOfRelease04AreCopiedBeforeTheirIndexGoes(t *testing.T) {
	for name, extraction := range map[string]string{"the index stays": "", "it is filled anew": "another"} {
		t.Run(name, func(t *testing.T) {
			a := newArchive(t)
			seq := a.register(finance, item.Item{Files: a.file("a.tif", "海塘")})
			a.fill()
			a.must(a.update(t.Context(), func(w *writer) error {
				w.exec("DROP TABLE read_file; DROP TABLE unsaved; CREATE TABLE scan (id INTEGER, sha256 TEXT, place INTEGER, json BLOB)")
				w.exec("INSERT INTO scanned VALUES (?, '', 3, 0, 0, 0, 0, 0)", keyOf(seq, 1))
				for place, file := range []string{"ab", "ab", "cd"} {
					w.exec("INSERT INTO scan VALUES (?, ?, ?, ?)", keyOf(seq, 1), file, place, []byte(`{"Lines":["海塘"]}`))
				}
				return nil
			}))
			a.must(a.Close())

			store, opts := &fakePages{full: true}, a.opts
			opts.Pages, opts.Extraction = store, extraction
			a.Index = Open(a.dir, opts)
			if err := a.Follow(t.Context()); err == nil {
				t.Fatal("the index is used, and its pages are nowhere else")
			}

			store.full = false
			unsaved, err := a.Unsaved(t.Context(), time.Now(), 10)
			if a.must(err); store.synced != 3 || (len(unsaved) == 1) != (extraction == "") {
				t.Errorf("%d pages are durable, and %d items wait for a backup", store.synced, len(unsaved))
			}
			a.must(a.Close())
			if a.Index = Open(a.dir, opts); store.written != 3 {
				t.Errorf("%d pages after the next start; want no more", store.written)
			}
		})
	}
}
