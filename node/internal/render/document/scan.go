package document

import (
	"errors"
	"math"
	"slices"
	"unicode"

	"github.com/klippa-app/go-pdfium/enums"
	"github.com/klippa-app/go-pdfium/references"
	"github.com/klippa-app/go-pdfium/requests"
)

// pageGraphics is what a page has beside its visible text.
type pageGraphics struct {
	pictures   float64 // the share of the page that they cover
	segments   int     // of paths that are long enough to be outlines of characters
	hiddenText bool    // as OCR software writes it

	objects []references.FPDF_PAGEOBJECT // the first pictures of a PDF page, valid until another page is loaded
	shares  []float64                    // of the page, that each of them covers
}

// graphicsOf inspects a page without drawing it.
func graphicsOf(doc document, page int) (g pageGraphics, err error) {
	switch d := doc.(type) {
	case *pdfDocument:
		g, err = d.graphics(page)
		d.failed = d.failed || err != nil
	case ofdDocument:
		g.pictures, g.segments, err = d.doc.Graphics(page)
	default:
		g.pictures = 1
	}
	return g, err
}

// scanned reports whether a page may say more than its text: in pictures, in outlines, or in a font without Unicode values.
func (g pageGraphics) scanned(text string) bool {
	const minPictures = 0.04 // of A4: more than a seal, less than an identity card
	const minSegments, stampChars = 200, 100
	chars, unknown := 0, 0
	for _, r := range text {
		if unicode.IsSpace(r) {
			continue
		}
		if chars++; !unicode.IsGraphic(r) || r == unicode.ReplacementChar {
			unknown++
		}
	}
	return g.pictures >= minPictures || g.pictures > 0 && chars == 0 || g.segments >= minSegments && chars < stampChars || 4*unknown > chars
}

// transcribed reports a scan that has its text already, as a double-layer PDF does. A hidden text that is short or not Chinese may be a
// scanner's poor attempt, so it counts only without OCR.
func (g pageGraphics) transcribed(text string, ocr bool) bool {
	const fullPage, manyChars = 0.9, 120 // different ones, since a watermark repeats a few
	han := slices.DeleteFunc([]rune(text), func(r rune) bool { return !unicode.Is(unicode.Han, r) })
	slices.Sort(han)
	return g.hiddenText && !ocr || g.pictures >= fullPage && len(slices.Compact(han)) >= manyChars
}

func (d *pdfDocument) graphics(page int) (g pageGraphics, err error) {
	pdf := d.engine.pdf
	size, errSize := pdf.GetPageSize(&requests.GetPageSize{Page: d.page(page)})
	objects, err := pdf.FPDFPage_CountObjects(&requests.FPDFPage_CountObjects{Page: d.page(page)})
	if err := errors.Join(errSize, err); err != nil {
		return g, err
	}
	for i := range objects.Count {
		o, err := pdf.FPDFPage_GetObject(&requests.FPDFPage_GetObject{Page: d.page(page), Index: i})
		if err == nil {
			err = d.addGraphics(&g, o.PageObject, 1/(size.Width*size.Height))
		}
		if err != nil {
			return g, err
		}
	}
	return g, nil
}

// addGraphics counts an object, of whose space a unit square covers the share scale of the page. PDFium bounds the nesting of forms.
func (d *pdfDocument) addGraphics(g *pageGraphics, object references.FPDF_PAGEOBJECT, scale float64) error {
	const outlineSegments = 20
	pdf := d.engine.pdf
	kind, err := pdf.FPDFPageObj_GetType(&requests.FPDFPageObj_GetType{PageObject: object})
	if err != nil {
		return err
	}
	switch kind.Type {
	case enums.FPDF_PAGEOBJ_TEXT:
		mode, err := pdf.FPDFTextObj_GetTextRenderMode(&requests.FPDFTextObj_GetTextRenderMode{PageObject: object})
		g.hiddenText = g.hiddenText || err == nil && mode.TextRenderMode == enums.FPDF_TEXTRENDERMODE_INVISIBLE
	case enums.FPDF_PAGEOBJ_PATH:
		if n, err := pdf.FPDFPath_CountSegments(&requests.FPDFPath_CountSegments{PageObject: object}); err == nil && n.Count >= outlineSegments {
			g.segments += n.Count
		}
	case enums.FPDF_PAGEOBJ_IMAGE, enums.FPDF_PAGEOBJ_FORM:
		m, err := pdf.FPDFPageObj_GetMatrix(&requests.FPDFPageObj_GetMatrix{PageObject: object})
		if err != nil {
			return err
		}
		if scale *= math.Abs(float64(m.Matrix.A*m.Matrix.D - m.Matrix.B*m.Matrix.C)); kind.Type == enums.FPDF_PAGEOBJ_IMAGE {
			g.pictures += scale
			if len(g.objects) < maxCheckedPictures {
				g.objects, g.shares = append(g.objects, object), append(g.shares, scale)
			}
			return nil
		}
		parts, err := pdf.FPDFFormObj_CountObjects(&requests.FPDFFormObj_CountObjects{PageObject: object})
		for i := 0; err == nil && i < parts.Count; i++ {
			part, errPart := pdf.FPDFFormObj_GetObject(&requests.FPDFFormObj_GetObject{PageObject: object, Index: uint64(i)})
			if err = errPart; err == nil {
				err = d.addGraphics(g, part.PageObject, scale)
			}
		}
		return err
	}
	return nil
}
