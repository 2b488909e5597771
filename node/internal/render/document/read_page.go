package document

import (
	"image"
	"slices"
	"strings"
)

// headPixels is the longer side of a page that is searched for a mark: 150 to 300 dpi on A4.
const headPixels = ocrPixels * 2 / 3

// reading is what OCR reads on a page.
type reading struct {
	lines    []string // from the top down
	variants []string // other readings of lines, which would interrupt the running text
	legible  bool     // the page is blank, or most of it has a fair confidence
}

func (e *Engine) hasPPOCR() bool { return EngineOf(e.cfg.OCR) == PPOCREngine }

// readPage draws a page and reads all of it. In a document, a small picture that OCR can make nothing of is a logo or a signature.
func (e *Engine) readPage(doc document, page int, isPasted bool, notes *Notes) (r reading, _ error) {
	const smallPixels = 500 * 500
	img, err := drawPage(doc, page, ocrPixels, notes)
	if err != nil {
		return r, err
	}

	if e.hasPPOCR() {
		r, err = e.readWithPPOCR(img, scopePage)
	} else {
		r, err = e.recognise(img)
	}
	r.legible = r.legible || isPasted && img.Rect.Dx()*img.Rect.Dy() <= smallPixels
	return r, err
}

// readHead draws a page, and returns the lines that may hold a secrecy mark, some in several readings.
func (e *Engine) readHead(doc document, page int, shown account, notes *Notes) (string, error) {
	if e.hasPPOCR() {
		img, err := drawPage(doc, page, headPixels, notes)
		if err != nil {
			return "", err
		}
		scope := scopeHead
		if shown.choice { // it may stand anywhere
			scope = scopePage
		}
		read, err := e.readWithPPOCR(img, scope)
		return strings.Join(slices.Concat(read.lines, read.variants), "\n"), err
	}

	inks, beneath, err := drawInks(doc, page, notes)
	if err != nil {
		return "", err
	}
	text, err := e.markLines(inks)
	if err != nil || beneath == nil {
		return text, err
	}

	// By itself: it repeats most characters, which would use up the readings of the others.
	more, err := e.markLines([]*image.Gray{beneath})
	return strings.TrimSpace(text + "\n" + more), err
}
