package document

import (
	"bytes"

	"github.com/klippa-app/go-pdfium/references"
	"github.com/klippa-app/go-pdfium/requests"

	"dengbei/node/internal/render/jpegheader"
)

// supplyHeights replaces each JPEG of a sheet feeder on a page by one with its height in the header, without which PDFium draws nothing.
// That lasts until another page is loaded. A picture that it fails on stays undrawn, which [lacksPicture] notices.
func (d *pdfDocument) supplyHeights(page int) {
	const oneLayer = 1.1 // of the page
	g, err := graphicsOf(d, page)
	if err != nil {
		return
	}

	// A replaced picture loses its mask, and could then hide another.
	pictures := g.objects
	if g.pictures > oneLayer {
		pictures = pictures[:min(1, len(pictures))]
	}
	for _, picture := range pictures {
		d.supplyHeight(page, picture)
	}
}

func (d *pdfDocument) supplyHeight(page int, picture references.FPDF_PAGEOBJECT) {
	pdf := d.engine.pdf
	filters, err := pdf.FPDFImageObj_GetImageFilterCount(&requests.FPDFImageObj_GetImageFilterCount{ImageObject: picture})
	if err != nil || filters.Count == 0 {
		return
	}
	last, err := pdf.FPDFImageObj_GetImageFilter(&requests.FPDFImageObj_GetImageFilter{ImageObject: picture, Index: filters.Count - 1})
	if err != nil || (last.ImageFilter != "DCTDecode" && last.ImageFilter != "DCT") {
		return
	}

	// PDFium undoes only the filters before that of the JPEG.
	stored, errData := pdf.FPDFImageObj_GetImageDataDecoded(&requests.FPDFImageObj_GetImageDataDecoded{ImageObject: picture})
	size, err := pdf.FPDFImageObj_GetImagePixelSize(&requests.FPDFImageObj_GetImagePixelSize{ImageObject: picture})
	if errData != nil || err != nil {
		return
	}
	complete, changed := jpegheader.WithHeight(stored.Data, int(size.Height))
	if !changed {
		return
	}

	r := bytes.NewReader(complete)
	defer r.Reset(nil) // the binding never lets go of a reader
	_, _ = pdf.FPDFImageObj_LoadJpegFileInline(&requests.FPDFImageObj_LoadJpegFileInline{
		Pages: []*requests.Page{new(d.page(page))}, ImageObject: picture, FileReader: r, FileReaderSize: r.Size(),
	})
}
