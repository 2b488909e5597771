package structure

import (
	"archive/zip"
	"context"
	"io"
	"slices"

	"github.com/pdfcpu/pdfcpu/pkg/pdfcpu/model"
	"github.com/pdfcpu/pdfcpu/pkg/pdfcpu/types"

	"dengbei/registry/internal/unpack"
)

// Lettering says which pages of a PDF or OFD file may show characters that are not in their text. Pages count from 1.
type Lettering struct {
	pages   map[int]bool // 0 stands for shapes that any page may show
	lacking map[int]bool

	PrintsMore bool // the file has a layer that is on paper, and not on the screen
	Unparsed   bool // the file is too large, too slow or too damaged, so that any page may lack anything
}

// Has reports that of a page which is known to draw more than text.
func (l Lettering) Has(page int) bool { return l.pages[page] || l.pages[0] }

// IsOn reports that of a page for which it was seen on that very page.
func (l Lettering) IsOn(page int) bool { return l.pages[page] }

// Lacks reports a page of which some content, or a picture or form that it draws, is missing or damaged.
func (l Lettering) Lacks(page int) bool { return l.lacking[page] }

// LetteringOf looks at the pages from first to last, counted from 1, as [Examine] does. So OCR can read each page for which the inspection
// would ask for it. A PDF is not parsed if it has more than maxBytes besides its pictures. That much is held in memory about twice.
func LetteringOf(ctx context.Context, f File, first, last int, maxBytes int64) (found Lettering) {
	ctx, cancel := context.WithTimeout(ctx, PatienceFor(f.Size))
	defer cancel()
	defer func() {
		if recover() != nil || ctx.Err() != nil {
			found = Lettering{Unparsed: true}
		}
	}()

	x := newExaminer(ctx, f, func(string) {})
	defer x.text.close()
	head := make([]byte, min(f.Size, headBytes))
	n, _ := f.Content.ReadAt(head, 0) // what cannot be read is of neither format

	if unpack.KindOf(f.Content, f.Size) == unpack.Zip {
		x.ofdLettering(f, first, last)
	} else if pdfStart(head[:n]) >= 0 {
		x.pdfLettering(openPDF(f, head[:n]).File, first, last, maxBytes)
	}
	return x.lettered
}

func (x *examiner) pdfLettering(f File, first, last int, maxBytes int64) {
	thinned := thin(x.ctx, f)
	if thinned.sizeBytes > maxBytes {
		x.lettered.Unparsed = true
		return
	}
	doc, err := thinned.parse(x.ctx, maxBytes)
	if err != nil || !canUnpack(doc) {
		x.lettered.Unparsed = true
		return
	}

	pages, _ := pagesOf(doc)
	if found := min(last, len(pages)); first <= found {
		x.pdfText(doc, pages[first-1:found], first, &pdfStreams{x: x, file: f, thinned: thinned, doc: doc})
	}
	if thinned.sizeBytes > maxPDFBytes { // the inspection has not read its text
		for page := first; page <= min(last, len(pages)); page++ {
			x.noteLettering(page)
		}
	}
	x.lettered.Unparsed = len(pages) < last // the viewer has found pages that the library has not
	x.lettered.PrintsMore = hasPrintOnlyLayer(doc)
}

// hasPrintOnlyLayer looks at the usage of optional content (ISO 32000-1, 8.11.4.4).
func hasPrintOnlyLayer(doc *model.Context) bool {
	entry := func(o types.Object, keys ...string) types.Object {
		for _, key := range keys {
			d, _ := doc.DereferenceDict(o) // what is none has no entries
			o = d[key]
		}
		return o
	}

	layers, _ := doc.DereferenceArray(entry(doc.RootDict, "OCProperties", "OCGs"))
	return slices.ContainsFunc(layers, func(layer types.Object) bool {
		onScreen, _ := entry(layer, "Usage", "View", "ViewState").(types.Name)
		onPaper, _ := entry(layer, "Usage", "Print", "PrintState").(types.Name)
		return onScreen == "OFF" && onPaper == "ON"
	})
}

func (x *examiner) ofdLettering(f File, first, last int) {
	z, err := unpack.OpenZip(f.Content, f.Size)
	if err != nil {
		x.lettered.Unparsed = true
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
