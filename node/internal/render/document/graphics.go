package document

import (
	"errors"
	"math"

	"github.com/klippa-app/go-pdfium/enums"
	"github.com/klippa-app/go-pdfium/references"
	"github.com/klippa-app/go-pdfium/requests"

	"dengbei/node/internal/render/ofd"
)

// pageGraphics is what a page has beside its text.
type pageGraphics struct {
	pictures float64 // the share of the page that they cover
	shapes   bool    // paths, shadings or annotations
	stamped  bool    // by a seal or a signature, whose picture is not among the page's objects
	undrawn  bool

	objects []references.FPDF_PAGEOBJECT // the first pictures of a PDF page, valid until another page is loaded
	shares  []float64                    // of the page, that each of them covers
}

// graphicsOf inspects a page without drawing it.
func graphicsOf(doc document, page int) (g pageGraphics, err error) {
	switch d := doc.(type) {
	case *pdfDocument:
		isGarbled := !d.legible(page) // this comes first, since it may open the file again
		g, err = d.graphics(page)
		g.undrawn = isGarbled || d.isDynamicForm()
		d.addAnnotations(&g, page)
		d.failed = d.failed || err != nil
	case ofdDocument:
		var found ofd.Graphics
		found, err = d.doc.Graphics(page)
		g = pageGraphics{pictures: found.Images, shapes: found.Paths, stamped: found.Sealed, undrawn: found.Undrawn}
	default:
		g.pictures = 1
	}
	return g, err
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
	pdf := d.engine.pdf
	kind, err := pdf.FPDFPageObj_GetType(&requests.FPDFPageObj_GetType{PageObject: object})
	if err != nil {
		return err
	}
	switch kind.Type {
	case enums.FPDF_PAGEOBJ_PATH, enums.FPDF_PAGEOBJ_SHADING:
		g.shapes = true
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
