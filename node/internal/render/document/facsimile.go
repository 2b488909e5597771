package document

import (
	"bytes"
	"compress/zlib"
	"errors"
	"fmt"
	"image"
	"image/jpeg"
	"math"

	"github.com/klippa-app/go-pdfium/requests"
)

const (
	archivalDPI    = 300
	pointsPerInch  = 72
	archivalPixels = 50_000_000 // of a PDF page: A2 at 300 dpi or A4 at 600 dpi, and what fits into the engine's memory
)

// Facsimile is the pixels of one page, with nothing else of its file.
type Facsimile struct {
	Pages int // of the file

	Size          image.Point
	Width, Height float64 // in points
	Grey          bool    // else RGB; 8 bits for each colour
	JPEG          bool    // else Data has the rows in zlib
	Data          []byte
}

// Facsimile draws a page of a PDF or TIFF, from 1, to be kept in the place of the original. A page that would lack anything is an error.
func (e *Engine) Facsimile(f File, page int) (x Facsimile, err error) {
	defer blame(&err)
	if f.Kind != PDF && f.Kind != TIFF {
		return x, ErrUnsupported
	}
	doc, _, err := e.open(f)
	if err != nil {
		return x, err
	}
	defer doc.close()
	if x.Pages = doc.pages(); page < 1 || page > x.Pages {
		return x, ErrNoPage
	}

	e.cfg.Step(programPages * e.cfg.Timeout)
	pixels, dpi, err := archivalSize(doc, page-1)
	if err != nil {
		return x, err
	}
	var notes Notes
	draw := doc.draw
	if pdf, isPDF := doc.(*pdfDocument); isPDF { // dpi holds only for that size
		draw = pdf.drawExactly
	}
	img, err := draw(page-1, pixels, &notes)
	if err != nil {
		return x, err
	}
	if notes != (Notes{}) || lacksPicture(doc, page-1, img.Pix) {
		return x, errors.New("the page cannot be drawn in full")
	}

	x.Size = img.Rect.Size()
	x.Width, x.Height = float64(x.Size.X)*pointsPerInch/dpi, float64(x.Size.Y)*pointsPerInch/dpi
	return x, x.compress(img)
}

// archivalSize returns the pixels that a page is to be drawn with, and its resolution then.
func archivalSize(doc document, page int) (pixels int, dpi float64, _ error) {
	if f, isTIFF := doc.(tiffFile); isTIFF {
		const unscaled = 1 << 24                  // no scan is scaled up, and none is larger
		if dpi = f.Pages[page].DPI(); dpi < 100 { // scanners leave the 72 or 96 of a screen there
			dpi = archivalDPI
		}
		return unscaled, dpi, nil
	}

	d := doc.(*pdfDocument)
	size, errSize := d.engine.pdf.GetPageSize(&requests.GetPageSize{Page: d.page(page)})
	g, err := graphicsOf(d, page)
	if err := errors.Join(errSize, err); err != nil {
		return 0, 0, err
	}
	longer, shorter := max(size.Width, size.Height), min(size.Width, size.Height)

	// Some programs give a scan a point for each pixel, so that its page is metres long.
	const fullPage, tiny = 0.9, 0.01
	side := longer / pointsPerInch * archivalDPI
	if g.pictures >= fullPage {
		side = min(side, ocrPixels)
	}
	for i, picture := range g.objects {
		own, err := d.engine.pdf.FPDFImageObj_GetImagePixelSize(&requests.FPDFImageObj_GetImagePixelSize{ImageObject: picture})
		if err != nil {
			return 0, 0, errUndecoded
		}
		if g.shares[i] >= tiny { // a small logo may have any resolution
			side = max(side, math.Sqrt(float64(own.Width)*float64(own.Height)/g.shares[i]*longer/shorter))
		}
	}

	if fits := side*side*shorter/longer <= archivalPixels; !fits {
		return 0, 0, fmt.Errorf("%w: a page that is %.0f pixels long", ErrLimit, side)
	}
	side = math.Round(side)
	return int(side), side / longer * pointsPerInch, nil
}

// compress keeps every pixel, unless that takes several times the bytes of a fine JPEG, as the grain of a scan does.
func (x *Facsimile) compress(img *image.RGBA) error {
	const quality, worthLossless = 95, 3
	var src image.Image = img
	grey := asGrey(img)
	if x.Grey = grey != nil; x.Grey {
		src = grey
	}
	var lossy, lossless bytes.Buffer
	if err := jpeg.Encode(&lossy, src, &jpeg.Options{Quality: quality}); err != nil {
		return err
	}

	z, row := zlib.NewWriter(&lossless), make([]byte, 0, 3*x.Size.X)
	for y := range x.Size.Y {
		row = row[:0]
		for at := y * img.Stride; at < y*img.Stride+4*x.Size.X; at += 4 {
			if row = append(row, img.Pix[at]); !x.Grey {
				row = append(row, img.Pix[at+1], img.Pix[at+2])
			}
		}
		_, _ = z.Write(row) // a buffer takes all
		if lossless.Len() > worthLossless*lossy.Len() {
			x.JPEG, x.Data = true, lossy.Bytes()
			return nil
		}
	}
	err := z.Close()
	x.Data = lossless.Bytes()
	return err
}

// asGrey returns nil for an image with any colour.
func asGrey(img *image.RGBA) *image.Gray {
	grey := image.NewGray(img.Rect)
	for i := range grey.Pix {
		pixel := img.Pix[4*i : 4*i+3]
		if pixel[0] != pixel[1] || pixel[0] != pixel[2] {
			return nil
		}
		grey.Pix[i] = pixel[0]
	}
	return grey
}
