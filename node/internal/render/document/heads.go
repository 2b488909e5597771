package document

import (
	"context"
	"errors"
	"image"
	"strings"
	"sync"

	"dengbei/registry/inspection/structure"
)

// HeadQuery says which pages of a file are searched for a secrecy mark. The zero value means the first two.
type HeadQuery struct {
	Later bool // the file follows the first two images of its item: none, if it is one more single image
	Every bool // all, a few at a time, and also pages of text with a small picture, outlines or a stamp
	From  int  // with Every: [Heads.Next] of the call before
}

// Heads is what OCR has read of a file. Only scans count: images, PDF or OFD pages with a large picture, and pictures in an Office file.
type Heads struct {
	Heads     []Head
	Pages     int // of the file, TextPages among them; 0 if its first two pages are no scans and no others were asked for
	TextPages int // that this call has found to be no scans
	Next      int // 0 if all that was asked for is done
}

// Head is the head of a scanned page.
type Head struct {
	Page    int    // from 1; 0 for a picture in an Office file
	Text    string // the lines that may hold a mark, some in several readings
	Failure string // why it was not read, or not all of it
}

const firstPages, pagesAtOnce = 2, 16

// ReadHeads reads the heads of scanned pages.
func (e *Engine) ReadHeads(f File, q HeadQuery) (h Heads, err error) {
	defer blame(&err)
	doc, content, err := e.open(f)
	switch {
	case errors.Is(err, ErrUnsupported) && !f.Kind.IsImage():
		return h, nil
	case err != nil:
		return h, err
	case content != nil:
		return e.pastedHeads(f, q)
	}
	defer doc.close()
	h.Pages = doc.pages()
	end := firstPages
	switch {
	case h.Pages == 0:
		return h, errors.New("it has no pages")
	case q.Every:
		if end = q.From + pagesAtOnce; end < h.Pages {
			h.Next = end
		}
	case q.Later && f.Kind.IsImage() && h.Pages == 1:
		return h, nil
	}

	// The inspection takes a file for searched once its pages are read or found to be text, so its own account of them has to count here.
	lettering := sync.OnceValue(func() structure.Lettering {
		ctx, cancel := context.WithTimeout(context.Background(), e.cfg.Timeout/2)
		defer cancel()
		return structure.LetteringOf(ctx, structure.File{Content: f.Content, Size: f.Content.Size()}, q.From+1, end)
	})
	for page := q.From; page < min(end, h.Pages); page++ {
		e.cfg.Step(e.cfg.Timeout)
		switch text, scanned, err := e.readHead(doc, page, q.Every, lettering); {
		case err != nil:
			h.Heads = append(h.Heads, Head{Page: page + 1, Text: text, Failure: err.Error()})
		case scanned:
			h.Heads = append(h.Heads, Head{Page: page + 1, Text: text})
		default:
			h.TextPages++
		}
	}
	if len(h.Heads) == 0 && !q.Every {
		return Heads{}, nil
	}
	return h, nil
}

func (e *Engine) readHead(doc document, page int, every bool, lettering func() structure.Lettering) (_ string, scanned bool, err error) {
	defer blame(&err)
	text, errText := doc.text(page)
	graphics, err := graphicsOf(doc, page)
	if err := errors.Join(errText, err); err != nil {
		return "", false, err
	}
	showsMore := func() bool {
		return graphics.pictures > 0 || graphics.segments > 0 || isStamped(doc, page) || lettering().Has(page+1)
	}
	if isRead := graphics.scanned(text) || every && showsMore(); !isRead {
		return "", false, nil
	}

	var notes Notes
	inks, beneath, err := drawInks(doc, page, &notes)
	if err == nil && lacksPicture(doc, page, inks[0].Pix) {
		err = errUndecoded
	}
	if err != nil {
		return "", true, err
	}

	text, err = e.markLines(inks)
	if err == nil && beneath != nil { // by itself: it repeats most characters, which would use up the readings of the others
		var more string
		more, err = e.markLines([]*image.Gray{beneath})
		text = strings.TrimSpace(text + "\n" + more)
	}
	if err == nil && notes.Incomplete {
		err = ErrUnsupported
	}
	return text, true, err
}

// pastedHeads reads the first pictures that have the size of a page, and a few letterheads or stamps before them.
func (e *Engine) pastedHeads(f File, q HeadQuery) (h Heads, _ error) {
	const maxSmall, minPagePixels = 2, 600
	large, small := 0, 0
	for p, err := range pastedPictures(f) {
		if e.cfg.Step(e.cfg.Timeout); err != nil {
			if h.Pages++; large < firstPages || q.Every {
				h.Heads = append(h.Heads, Head{Failure: err.Error()})
			}
			break
		}
		if !p.Kind.IsImage() {
			if q.Every && p.Kind == Unknown { // a metafile, which counts as a page that was not read
				h.Pages++
			}
			continue
		}
		wanted := large < firstPages
		if side, known := shorterSide(p); known && side < minPagePixels {
			small++
			wanted = wanted && small <= maxSmall
		} else {
			large++
		}
		if h.Pages++; q.Every {
			if wanted = h.Pages > q.From && h.Pages <= q.From+pagesAtOnce; h.Pages > q.From+pagesAtOnce {
				h.Next = q.From + pagesAtOnce
			}
		}
		if !wanted {
			continue
		}
		if read, err := e.ReadHeads(p, HeadQuery{}); err != nil {
			h.Heads = append(h.Heads, Head{Failure: err.Error()})
		} else {
			read.Heads[0].Page = 0
			h.Heads = append(h.Heads, read.Heads[0])
		}
	}
	return h, nil
}
