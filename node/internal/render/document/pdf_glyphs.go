package document

import (
	"unicode"
	"unicode/utf16"

	"github.com/klippa-app/go-pdfium/references"
	"github.com/klippa-app/go-pdfium/requests"

	"dengbei/node/internal/render/pagetext"
)

// glyphs returns the characters of a page with their places, in PDFium's order.
func (d *pdfDocument) glyphs(page int) (glyphs []pagetext.Glyph, err error) {
	err = d.characters(d.page(page), func(text references.FPDF_TEXTPAGE, chars []rune) error {
		glyphs = make([]pagetext.Glyph, 0, len(chars))
		var last pagetext.Box
		for i := 0; i < len(chars); i++ {
			g := pagetext.Glyph{Char: chars[i]}
			if g.Char == 0 {
				continue
			}

			// The letters of a ligature all have its box, and are no overprint.
			if box := d.boxOf(text, i, g.Char); box != last {
				g.Box, last = box, box
			}

			if i+1 < len(chars) {
				if pair := utf16.DecodeRune(g.Char, chars[i+1]); pair != unicode.ReplacementChar {
					g.Char, i = pair, i+1
				}
			}
			glyphs = append(glyphs, g)
		}
		return nil
	})
	return glyphs, err
}

// boxOf returns an empty box for white space, and where PDFium knows none: the character then stays behind the one before it.
func (d *pdfDocument) boxOf(text references.FPDF_TEXTPAGE, index int, char rune) pagetext.Box {
	if unicode.IsSpace(char) {
		return pagetext.Box{}
	}
	loose, err := d.engine.pdf.FPDFText_GetLooseCharBox(&requests.FPDFText_GetLooseCharBox{TextPage: text, Index: index})
	if err != nil {
		return pagetext.Box{}
	}

	r := loose.Rect
	return pagetext.Box{Left: float64(r.Left), Top: -float64(r.Top), Right: float64(r.Right), Bottom: -float64(r.Bottom)}
}
