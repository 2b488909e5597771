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

// ItemFile is a file of an item.
type ItemFile struct {
	item.File
	Record  uint64 // position
	Ordinal int
}

// Place is where words stand in some files.
type Place struct {
	Words int // how many of them; 0 if none was found
	File  int // index
	Page  int // of the file, from 1; 0 if its text is not known page by page
}

// Locate returns the first place in some files that has most of the words of a search. The index keeps no pages, so it reads
// the files again, with what OCR has found. The caller has checked the right to their content.
func (s *Service) Locate(ctx context.Context, files []ItemFile, text string) (best Place, _ error) {
	words, err := itemindex.ParseWords(text)
	if err != nil {
		return best, fmt.Errorf("%w: %w", rpc.ErrInvalid, err)
	}
	r := recordFiles{Service: s}
	defer r.close()

	for i := 0; i < len(files) && best.Words < len(words); i++ {
		place, err := r.locate(ctx, files[i], words)
		if err != nil {
			return best, err
		}
		if place.File = i; place.Words > best.Words {
			best = place
		}
	}
	return best, nil
}

func (r *recordFiles) locate(ctx context.Context, f ItemFile, words itemindex.Words) (Place, error) {
	if err := r.open(ctx, f.Record); err != nil {
		return Place{}, err
	}
	part, err := r.partOf(ctx, &itemindex.Extraction{Ordinal: f.Ordinal}, f.File)
	if err != nil {
		return Place{}, err
	}

	var text render.Extract
	errRead, _ := r.read(f.File, func(content io.ReaderAt) (err error) { // a file that the extractor fails on has no text
		text, err = r.cfg.Text(ctx, f.Path, content, f.SizeBytes, r.cfg.Pages.Pages(r.opened.GetNumber(), f.SHA256), part)
		return err
	})
	if err := errors.Join(errRead, ctx.Err()); err != nil || !text.Ranged && len(part.Closed) > 0 {
		return Place{}, err
	}

	place, first, start := Place{}, 1, 0
	if text.Ranged {
		first = part.Own.First
	}
	for i, end := range text.PageEnds {
		end = min(max(end, start), len(text.Text))
		if n := words.Count(text.Text[start:end]); n > place.Words {
			place.Page, place.Words = first+i, n
		}
		start = end
	}

	if place.Words == 0 { // in running text, in an attachment, or across a page break
		place.Words = words.Count(text.Text)
	}
	return place, nil
}
