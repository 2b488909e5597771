package document

import (
	"strings"
	"unicode"

	"github.com/klippa-app/go-pdfium/enums"
	"github.com/klippa-app/go-pdfium/references"
	"github.com/klippa-app/go-pdfium/requests"
)

// incomplete reports whether a reader's program shows more of a page than PDFium draws. Call it before drawing, which makes up
// appearances for annotations that have none.
func (d *pdfDocument) incomplete(page int) bool {
	if d.isDynamicForm() {
		return true
	}
	annotations, err := d.engine.pdf.FPDFPage_GetAnnotCount(&requests.FPDFPage_GetAnnotCount{Page: d.page(page)})
	for i := 0; err == nil && i < annotations.Count; i++ {
		if d.annotationMissing(page, i) {
			return true
		}
	}
	return err != nil
}

func (d *pdfDocument) annotationMissing(page, index int) bool {
	pdf := d.engine.pdf
	a, err := pdf.FPDFPage_GetAnnot(&requests.FPDFPage_GetAnnot{Page: d.page(page), Index: index})
	if err != nil {
		return false // a deleted annotation leaves a null
	}
	defer pdf.FPDFPage_CloseAnnot(&requests.FPDFPage_CloseAnnot{Annotation: a.Annotation})
	has := func(key string) bool {
		res, err := pdf.FPDFAnnot_HasKey(&requests.FPDFAnnot_HasKey{Annotation: a.Annotation, Key: key})
		return err == nil && res.HasKey
	}
	flags, err := pdf.FPDFAnnot_GetFlags(&requests.FPDFAnnot_GetFlags{Annotation: a.Annotation})
	if err == nil && flags.Flags&(enums.FPDF_ANNOT_FLAG_HIDDEN|enums.FPDF_ANNOT_FLAG_NOVIEW) != 0 {
		return d.showsOnlyInPrint(a.Annotation)
	}
	kind, err := pdf.FPDFAnnot_GetSubtype(&requests.FPDFAnnot_GetSubtype{Annotation: a.Annotation})
	if err != nil {
		return true
	}
	switch kind.Subtype {
	case enums.FPDF_ANNOT_SUBTYPE_LINK, enums.FPDF_ANNOT_SUBTYPE_POPUP:
		return false
	case enums.FPDF_ANNOT_SUBTYPE_HIGHLIGHT, enums.FPDF_ANNOT_SUBTYPE_UNDERLINE, enums.FPDF_ANNOT_SUBTYPE_SQUIGGLY, enums.FPDF_ANNOT_SUBTYPE_STRIKEOUT,
		enums.FPDF_ANNOT_SUBTYPE_INK, enums.FPDF_ANNOT_SUBTYPE_SQUARE, enums.FPDF_ANNOT_SUBTYPE_CIRCLE: // drawn from their coordinates
		return false
	case enums.FPDF_ANNOT_SUBTYPE_WIDGET: // drawn from its value, in a font that may lack Chinese
		v, err := pdf.FPDFAnnot_GetStringValue(&requests.FPDFAnnot_GetStringValue{Annotation: a.Annotation, Key: "V"})
		return !has("AP") && err == nil && strings.ContainsFunc(v.Value, func(r rune) bool { return r > unicode.MaxLatin1 })
	case enums.FPDF_ANNOT_SUBTYPE_TEXT, enums.FPDF_ANNOT_SUBTYPE_FILEATTACHMENT: // only an icon is drawn
		return true
	}
	return !has("AP")
}

// showsOnlyInPrint reports an annotation, such as a watermark, that is not drawn here but is on a reader's printout.
func (d *pdfDocument) showsOnlyInPrint(annotation references.FPDF_ANNOTATION) bool {
	const inPrintOnly = enums.FPDF_ANNOT_FLAG_NOVIEW | enums.FPDF_ANNOT_FLAG_PRINT
	flags, errFlags := d.engine.pdf.FPDFAnnot_GetFlags(&requests.FPDFAnnot_GetFlags{Annotation: annotation})
	look, err := d.engine.pdf.FPDFAnnot_HasKey(&requests.FPDFAnnot_HasKey{Annotation: annotation, Key: "AP"})
	return errFlags == nil && err == nil && look.HasKey && flags.Flags&(inPrintOnly|enums.FPDF_ANNOT_FLAG_HIDDEN) == inPrintOnly
}

// isDynamicForm reports a file whose pages only ask for another program, which would lay out its XFA form.
func (d *pdfDocument) isDynamicForm() bool {
	form, err := d.engine.pdf.FPDF_GetFormType(&requests.FPDF_GetFormType{Document: d.handle})
	return err != nil || form.FormType == enums.FPDF_FORMTYPE_XFA_FULL
}

// addAnnotations notes what the annotations of a page may show.
func (d *pdfDocument) addAnnotations(g *pageGraphics, page int) {
	pdf := d.engine.pdf
	annotations, err := pdf.FPDFPage_GetAnnotCount(&requests.FPDFPage_GetAnnotCount{Page: d.page(page)})
	if err != nil {
		g.undrawn = true
		return
	}

	for i := range annotations.Count {
		a, err := pdf.FPDFPage_GetAnnot(&requests.FPDFPage_GetAnnot{Page: d.page(page), Index: i})
		if err != nil {
			continue // a deleted annotation leaves a null
		}
		kind, err := pdf.FPDFAnnot_GetSubtype(&requests.FPDFAnnot_GetSubtype{Annotation: a.Annotation})
		g.undrawn = g.undrawn || d.showsOnlyInPrint(a.Annotation)
		_, _ = pdf.FPDFPage_CloseAnnot(&requests.FPDFPage_CloseAnnot{Annotation: a.Annotation}) // it was only read
		g.shapes = true
		g.stamped = g.stamped || err != nil || kind.Subtype == enums.FPDF_ANNOT_SUBTYPE_STAMP || kind.Subtype == enums.FPDF_ANNOT_SUBTYPE_WIDGET
	}
}
