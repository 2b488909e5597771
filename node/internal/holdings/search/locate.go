package search

import (
	"context"
	"errors"
	"fmt"
	"io"

	"dengbei/node/internal/holdings/itemindex"
	"dengbei/node/internal/render"
	"dengbei/node/rpc"
	"dengbei/registry/item"
)

// Place is where words stand in an item.
type Place struct {
	Path string // of the file; empty if they were not found
	Page int    // of the file, from 1; 0 if its text is not known page by page

	words int
}

// Locate returns the first place in some files of an item that has most of the words of a search. The index keeps no pages, so it reads
// the files again, with what OCR has found. The caller has checked the right to their content.
func (s *Service) Locate(ctx context.Context, seq uint64, ordinal int, files []item.File, text string) (best Place, _ error) {
	words, err := itemindex.ParseWords(text)
	if err != nil {
		return best, fmt.Errorf("%w: %w", rpc.ErrInvalid, err)
	}
	r := recordFiles{Service: s}
	defer r.close()
	if err := r.open(ctx, seq); err != nil {
		return best, err
	}

	for i := 0; i < len(files) && best.words < len(words); i++ {
		place, err := r.locate(ctx, ordinal, files[i], words)
		if err != nil {
			return best, err
		}
		if place.words > best.words {
			best = place
		}
	}
	return best, nil
}

func (r *recordFiles) locate(ctx context.Context, ordinal int, f item.File, words itemindex.Words) (Place, error) {
	part, err := r.partOf(ctx, &itemindex.Extraction{Ordinal: ordinal}, f)
	if err != nil {
		return Place{}, err
	}

	var text render.Extract
	errRead, _ := r.read(f, func(content io.ReaderAt) (err error) { // a file that the extractor fails on has no text
		text, err = r.cfg.Text(ctx, f.Path, content, f.SizeBytes, r.cfg.Pages.Pages(r.opened.GetNumber(), f.SHA256), part)
		return err
	})
	if err := errors.Join(errRead, ctx.Err()); err != nil || !text.Ranged && len(part.Closed) > 0 {
		return Place{}, err
	}

	place, first, start := Place{Path: f.FullPath()}, 1, 0
	if text.Ranged {
		first = part.Own.First
	}
	for i, end := range text.PageEnds {
		end = min(max(end, start), len(text.Text))
		if n := words.Count(text.Text[start:end]); n > place.words {
			place.Page, place.words = first+i, n
		}
		start = end
	}

	if place.words == 0 { // in running text, in an attachment, or across a page break
		place.words = words.Count(text.Text)
	}
	return place, nil
}
