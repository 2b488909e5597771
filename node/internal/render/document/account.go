package document

import (
	"context"
	"errors"
	"image"
	"slices"
	"strings"
	"sync"
	"unicode"

	"dengbei/registry/inspection/structure"
)

// account is what a page shows. The viewer, the search for secrecy marks and the index all go by it and by [drawPage].
type account struct {
	text     string
	pictures float64 // the share of the page that they cover
	outlines bool    // shapes or glyphs that may be characters, and give no text
	undrawn  bool    // it has something that is not drawn, or nothing can tell
	choice   bool    // its text offers secrecy levels, and a tick may be drawn at one
}

// fullPage is the share of a page that its scan covers at least.
const fullPage = 0.9

// needsOCR reports whether the page may say more than its text.
func (a account) needsOCR() bool { return a.pictures > 0 || a.outlines || a.undrawn || a.choice }

// isTranscribed reports a scan that has its text already, as a double-layer PDF does. That text may still lack a stamp.
func (a account) isTranscribed() bool {
	const manyChars = 120 // different ones, since a watermark repeats a few
	han := slices.DeleteFunc([]rune(a.text), func(r rune) bool { return !unicode.Is(unicode.Han, r) })
	slices.Sort(han)
	return a.pictures >= fullPage && len(slices.Compact(han)) >= manyChars
}

// survey gives the accounts of some pages of an open file.
type survey struct {
	document
	lettering func() structure.Lettering
}

// survey takes the pages from first up to end. Their shapes are judged as the inspection does it, and only once a page needs that.
func (e *Engine) survey(f File, doc document, first, end int) survey {
	return survey{doc, sync.OnceValue(func() structure.Lettering {
		e.cfg.Step(structure.PatienceFor(f.Content.Size()) + e.cfg.Timeout)
		defer e.cfg.Step(e.cfg.Timeout)
		return structure.LetteringOf(context.Background(), structure.File{Content: f.Content, Size: f.Content.Size()}, first+1, min(end, doc.pages()), e.maxParsedBytes())
	})}
}

// account inspects a page without drawing it.
func (s survey) account(page int) (account, error) {
	text, errText := s.text(page)
	g, err := graphicsOf(s.document, page)
	if err := errors.Join(errText, err); err != nil {
		return account{text: text}, err
	}

	lettering := s.lettering()
	return account{
		text:     text,
		pictures: g.pictures,
		outlines: g.stamped || hasUnknownGlyphs(text) || lettering.IsOn(page+1) || g.shapes && lettering.Has(page+1),
		undrawn:  g.undrawn || lettering.Lacks(page+1) || lettering.PrintsMore || lettering.Unparsed,
		choice:   offersLevels(text) && (g.shapes || strings.ContainsAny(text, "√✓✔")),
	}, nil
}

// maxParsedBytes bounds a PDF for the library, which holds it about twice. PDFium may take the other half of the worker's memory.
func (e *Engine) maxParsedBytes() int64 { return max(maxWholeBytes, e.cfg.MemoryBytes/4) }

// drawForViewer is [drawPage] for a person, who is also told what the file lacks or hides.
func (e *Engine) drawForViewer(f File, doc document, page, pixels int, notes *Notes) (*image.RGBA, error) {
	img, err := drawPage(doc, page, pixels, notes)
	if err == nil && f.Kind == PDF {
		shown, err := e.survey(f, doc, page, page+1).account(page)
		notes.Incomplete = notes.Incomplete || shown.undrawn || err != nil
	}
	return img, err
}

// hasUnknownGlyphs reports a word in a font without Unicode values. A single such glyph is mostly a bullet.
func hasUnknownGlyphs(text string) bool {
	inARow := 0
	for _, r := range text {
		switch {
		case unicode.IsSpace(r):
		case unicode.IsGraphic(r) && r != unicode.ReplacementChar:
			inARow = 0
		case inARow > 0:
			return true
		default:
			inARow++
		}
	}
	return false
}

// drawPage draws a page, and notes all that is missing from it.
func drawPage(doc document, page, pixels int, notes *Notes) (*image.RGBA, error) {
	img, err := doc.draw(page, pixels, notes)
	if err != nil {
		return nil, err
	}
	notes.Incomplete = notes.Incomplete || lacksPicture(doc, page, img.Pix)
	return img, nil
}

// lacksSomething reports whether a drawn page may differ from what its author saw, so that reading it proves nothing.
func (n Notes) lacksSomething() bool { return n.Incomplete || n.Truncated }
