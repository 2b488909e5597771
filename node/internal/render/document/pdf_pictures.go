package document

import (
	"bytes"
	"errors"
	"slices"

	"github.com/klippa-app/go-pdfium/references"
	"github.com/klippa-app/go-pdfium/requests"
	"github.com/klippa-app/go-pdfium/structs"
)

var errUndecoded = errors.New("a picture on the page cannot be decoded")

// maxCheckedPictures bounds the time for a page that is made of very many.
const maxCheckedPictures = 64

// lacksPicture reports a PDF page with a picture that cannot be decoded. PDFium leaves such a picture out without a word, so that a scan
// would pass for a blank page. pixels are those of the drawn page.
func lacksPicture(doc document, page int, pixels []uint8) bool {
	d, isPDF := doc.(*pdfDocument)
	if !isPDF {
		return false
	}
	g, err := d.graphics(page)
	if err != nil {
		return true
	}

	// What is left out is drawn white or black, and a scan that was drawn has shades between.
	isFlat := !slices.ContainsFunc(pixels, func(shade uint8) bool { return shade != white && shade != 0 })
	return slices.ContainsFunc(g.objects, func(picture references.FPDF_PAGEOBJECT) bool {
		return !d.decodes(page, picture, isFlat) || d.outweighs(page, picture, pixels, isFlat)
	})
}

// decodes reads the header of a picture, or with whole all of it, which takes as long as drawing it.
func (d *pdfDocument) decodes(page int, picture references.FPDF_PAGEOBJECT, whole bool) bool {
	pdf := d.engine.pdf
	found, err := pdf.FPDFImageObj_GetImageMetadata(&requests.FPDFImageObj_GetImageMetadata{ImageObject: picture, Page: d.page(page)})
	if err != nil || found.ImageMetadata.BitsPerPixel == 0 {
		return false
	}
	if !whole {
		return true
	}

	decoded, err := pdf.FPDFImageObj_GetBitmap(&requests.FPDFImageObj_GetBitmap{ImageObject: picture})
	if err != nil {
		return false
	}
	_, err = pdf.FPDFBitmap_Destroy(&requests.FPDFBitmap_Destroy{Bitmap: decoded.Bitmap})
	return err == nil && !d.inflatesShort(picture, found.ImageMetadata)
}

// onlyFilter returns how a picture is compressed, or "" if it is not, or in several ways.
func (d *pdfDocument) onlyFilter(picture references.FPDF_PAGEOBJECT) string {
	pdf := d.engine.pdf
	filters, err := pdf.FPDFImageObj_GetImageFilterCount(&requests.FPDFImageObj_GetImageFilterCount{ImageObject: picture})
	if err != nil || filters.Count != 1 {
		return ""
	}
	filter, err := pdf.FPDFImageObj_GetImageFilter(&requests.FPDFImageObj_GetImageFilter{ImageObject: picture})
	if err != nil {
		return ""
	}
	return filter.ImageFilter
}

// outweighs reports a picture with far more data than the drawn page can account for. The decoders of these compressions stop at damage,
// and leave the rest blank.
func (d *pdfDocument) outweighs(page int, picture references.FPDF_PAGEOBJECT, pixels []uint8, isFlat bool) bool {
	const headerBytes, bytesPerBlankRow, bytesPerEdge = 4096, 8, 16 // each is several times what is needed
	filter := d.onlyFilter(picture)
	isBilevel := filter == "CCITTFaxDecode" || filter == "JBIG2Decode"
	if isMeasurable := isBilevel || filter == "JPXDecode" && isFlat; !isMeasurable { // grain takes many bytes, and is drawn without edges
		return false
	}

	edges := 0
	for i := 4; i < len(pixels); i++ { // a pixel has one or four bytes
		if pixels[i] != pixels[i-4] {
			edges++
		}
	}

	pdf := d.engine.pdf
	found, errHeader := pdf.FPDFImageObj_GetImageMetadata(&requests.FPDFImageObj_GetImageMetadata{ImageObject: picture, Page: d.page(page)})
	raw, err := pdf.FPDFImageObj_GetImageDataRaw(&requests.FPDFImageObj_GetImageDataRaw{ImageObject: picture})
	if errHeader != nil || err != nil {
		return true
	}
	return int64(len(raw.Data)) > headerBytes+bytesPerBlankRow*int64(found.ImageMetadata.Height)+bytesPerEdge*int64(edges)
}

// inflatesShort reports a picture in Flate with too few bytes for its pixels. PDFium fills the rest with zeros.
func (d *pdfDocument) inflatesShort(picture references.FPDF_PAGEOBJECT, m structs.FPDF_IMAGEOBJ_METADATA) bool {
	pdf := d.engine.pdf
	if d.onlyFilter(picture) != "FlateDecode" {
		return false
	}

	// BitsPerPixel is what PDFium draws with. The file may have as few as a quarter of them.
	leastBytes := uint64(m.Width) * uint64(m.Height) * uint64(max(m.BitsPerPixel/4, 1)) / 8
	inflated, err := pdf.FPDFImageObj_GetImageDataDecoded(&requests.FPDFImageObj_GetImageDataDecoded{ImageObject: picture})
	if err != nil || uint64(len(inflated.Data)) < leastBytes {
		return true
	}

	// PDFium returns a stream as it is if nothing of it can be inflated.
	raw, err := pdf.FPDFImageObj_GetImageDataRaw(&requests.FPDFImageObj_GetImageDataRaw{ImageObject: picture})
	return err != nil || bytes.Equal(raw.Data, inflated.Data)
}
