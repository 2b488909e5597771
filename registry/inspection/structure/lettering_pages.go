package structure

import (
	"archive/zip"
	"context"
	"io"

	"dengbei/registry/internal/unpack"
)

// Lettering says which pages of a PDF or OFD file may show characters that are not in their text. Pages count from 1.
type Lettering struct {
	pages   map[int]bool // 0 stands for shapes that any page may show
	lacking map[int]bool
}

// Has reports that of a page which is known to draw more than text.
func (l Lettering) Has(page int) bool { return l.pages[page] || l.pages[0] }

// IsOn reports that of a page for which it was seen on that very page.
func (l Lettering) IsOn(page int) bool { return l.pages[page] }

// Lacks reports a page that draws a picture or form which the file does not have.
func (l Lettering) Lacks(page int) bool { return l.lacking[page] }

// LetteringOf looks at the pages from first to last, counted from 1, as [Examine] does. So OCR can read each page for which the inspection
// would ask for it. A file that is too large, too slow or too damaged has lettering everywhere.
func LetteringOf(ctx context.Context, f File, first, last int) (found Lettering) {
	ctx, cancel := context.WithTimeout(ctx, PatienceFor(f.Size))
	defer cancel()
	defer func() {
		if recover() != nil || ctx.Err() != nil {
			found = Lettering{pages: map[int]bool{0: true}}
		}
	}()

	x := newExaminer(ctx, f, func(string) {})
	defer x.text.close()
	head := make([]byte, min(f.Size, headBytes))
	n, _ := f.Content.ReadAt(head, 0) // what cannot be read is of neither format

	if unpack.KindOf(f.Content, f.Size) == unpack.Zip {
		x.ofdLettering(f, first, last)
	} else if pdfStart(head[:n]) >= 0 {
		x.pdfLettering(openPDF(f, head[:n]).File, first, last)
	}
	return x.lettered
}

func (x *examiner) pdfLettering(f File, first, last int) {
	if f.Size > maxPDFBytes || followPDF(f) != "" {
		x.noteLettering(0)
		return
	}
	doc, err := readPDF(x.ctx, f, pdfConfiguration())
	if err != nil || !canUnpack(doc) {
		x.noteLettering(0)
		return
	}

	pages, _ := pagesOf(doc)
	if last = min(last, len(pages)); first <= last {
		x.pdfText(doc, pages[first-1:last], first)
	}
}

func (x *examiner) ofdLettering(f File, first, last int) {
	z, err := unpack.OpenZip(f.Content, f.Size)
	if err != nil {
		x.noteLettering(0)
		return
	}
	o, _ := openOFD(x.ctx, parts{unpack.NewParts(z)}, nil)

	for _, e := range z.File {
		name := unpack.PartName(e.Name)
		page := o.pageNumber(name)
		if x.ctx.Err() != nil || page != 0 && (page < first || page > last) || !o.pages[name] && !isXMLEntry(e, name) {
			continue
		}
		if content, err := readEntry(e); err != nil || hasOFDLettering(content) {
			x.noteLettering(page)
		}
	}
}

func isXMLEntry(e *zip.File, name string) bool {
	content, err := e.Open()
	if err != nil {
		return false
	}
	defer content.Close()

	head, _ := io.ReadAll(io.LimitReader(content, 16)) // the inspection reports damage
	return len(head) > 0 && isXMLPart(name, head)
}
