package document

import "errors"

var (
	errUndrawn = errors.New("something on the page cannot be drawn")
	errChoice  = errors.New("the page offers secrecy levels, and OCR cannot tell whether one is chosen")
)

// HeadQuery says which pages of a file are searched for a secrecy mark. The zero value means the first two.
type HeadQuery struct {
	Later bool // the file follows the first two images of its item: none, if it is one more single image
	Every bool // all, a few at a time
	From  int  // with Every: [Heads.Next] of the call before
}

// Heads is what OCR has read of a file. Only scans count: images, PDF or OFD pages that show more than text, and pictures in an Office file.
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

	pages := e.survey(f, doc, q.From, end)
	for page := q.From; page < min(end, h.Pages); page++ {
		e.cfg.Step(e.cfg.Timeout)
		switch text, scanned, err := e.searchPage(pages, page); {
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

// searchPage reads the head of a page, unless it shows nothing but text.
func (e *Engine) searchPage(pages survey, page int) (_ string, scanned bool, err error) {
	defer blame(&err)
	shown, err := pages.account(page)
	if err != nil || !shown.needsOCR() {
		return "", false, err
	}

	var notes Notes
	text, err := e.readHead(pages.document, page, shown, &notes)
	switch {
	case err != nil:
	case shown.undrawn || notes.lacksSomething():
		err = errUndrawn
	case shown.hasOpenChoice(text):
		err = errChoice
	}
	return text, true, err
}

// pastedHeads reads the first pictures that have the size of a page, and the first few letterheads or stamps.
func (e *Engine) pastedHeads(f File, q HeadQuery) (h Heads, _ error) {
	const maxSmall, minPagePixels = 4, 600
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
			wanted = small <= maxSmall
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
