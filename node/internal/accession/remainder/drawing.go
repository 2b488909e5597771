package remainder

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/render"
	"dengbei/node/internal/store/payload"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// drawings has the new files of one remainder until the quarantine has them.
type drawings struct {
	spool *os.File // without a name, so no crash leaves it behind; nil until the first file
	files map[string]*io.SectionReader
}

func (d *drawings) close() {
	if d.spool != nil {
		_ = d.spool.Close() // nothing of it is kept
	}
}

// add appends what write gives as the file with a path.
func (d *drawings) add(dir, path string, write func(io.Writer) error) (_ item.File, err error) {
	if d.spool == nil {
		if d.spool, err = os.CreateTemp(dir, ".tmp-pages-*"); err != nil {
			return item.File{}, err
		}
		d.files = map[string]*io.SectionReader{}
		if err := os.Remove(d.spool.Name()); err != nil {
			return item.File{}, err
		}
	}

	start, err := d.spool.Seek(0, io.SeekCurrent)
	if err != nil {
		return item.File{}, err
	}
	pair := digest.NewPair()
	if err := write(io.MultiWriter(d.spool, pair)); err != nil {
		return item.File{}, err
	}
	end, err := d.spool.Seek(0, io.SeekCurrent)

	sha256, sm3 := pair.Sums()
	d.files[path] = io.NewSectionReader(d.spool, start, end-start)
	return item.File{Path: path, SizeBytes: end - start, SHA256: sha256.Hex(), SM3: sm3.Hex()}, err
}

// drawAll gives the items their new files. It leaves out those with a page that cannot be drawn, and notes them for later plans.
func (s *Service) drawAll(ctx context.Context, rec *registrypb.Record, items []neighbour, from *payload.Files, into *drawings) (drawn []neighbour, _ error) {
	for _, x := range items {
		switch err := s.draw(ctx, x, from, into); {
		case render.DescribesFile(err), errors.Is(err, payload.ErrDamaged):
			s.mu.Lock()
			s.undrawable[rec.GetSeq()] = append(s.undrawable[rec.GetSeq()], x.ordinal)
			s.mu.Unlock()
		case err != nil:
			return nil, fmt.Errorf("draw the pages of item %s: %w", item.ID{Record: rec.GetNumber(), Ordinal: x.ordinal}, err)
		default:
			drawn = append(drawn, x)
		}
	}
	return drawn, nil
}

// draw replaces the stand-ins among an item's files.
func (s *Service) draw(ctx context.Context, x neighbour, from *payload.Files, into *drawings) error {
	for _, c := range x.cuts {
		shared, err := from.Open(c.source)
		if err != nil {
			return err
		}
		x.Files[c.file], err = into.add(s.c.Node.Path(), x.Files[c.file].Path, func(w io.Writer) error {
			return s.c.Renderer.Redraw(ctx, w, c.source, shared, shared.Size(), c.pages, c.total)
		})
		if err := errors.Join(err, shared.Close()); err != nil {
			return err
		}
	}
	return nil
}

// undrawableOf returns the ordinals that [Service.drawAll] has noted since the node started.
func (s *Service) undrawableOf(rec *registrypb.Record) []int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.undrawable[rec.GetSeq()])
}
