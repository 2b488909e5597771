package render

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"dengbei/node/internal/render/document"
)

// maxFacsimileBytes bounds one compressed page: a fine JPEG of the largest takes less.
const maxFacsimileBytes = 128 << 20

// Redraw writes a PDF with pictures of some pages of a PDF or TIFF, at 300 dpi or the resolution of their scans. It copies no object,
// since fonts, resources, outlines and attachments may hold something of the other pages. One page is in memory at a time.
//
// It returns an error matching [ErrNoPage] unless the file has exactly total pages. After any error, what it has written is useless.
func (r *Renderer) Redraw(ctx context.Context, w io.Writer, name string, content io.ReaderAt, size int64, pages Range, total int) error {
	kind, err := document.Detect(name, content, size)
	if err != nil {
		return err
	}

	pdf := newPicturePDF(w, pages.Last-pages.First+1)
	for page := pages.First; page <= pages.Last && pdf.err == nil; page++ {
		res, err := r.heads.do(ctx, request{Name: name, Kind: kind, SizeBytes: size, Facsimile: page}, content)
		if err != nil {
			return fmt.Errorf("page %d: %w", page, err)
		}
		if res.Facsimile.Pages != total {
			return fmt.Errorf("%w: it has %d pages, not %d", ErrNoPage, res.Facsimile.Pages, total)
		}
		pdf.addPage(res.Facsimile)
	}
	return pdf.finish()
}

// DescribesFile reports whether an error is one of those that are the file's fault.
func DescribesFile(err error) bool {
	return slices.ContainsFunc(causes(), func(cause error) bool { return errors.Is(err, cause) })
}

// picturePDF writes a PDF with one picture on each page. The same pictures give the same bytes.
// fpdf and pdfcpu keep every page in memory until the end, which a volume of hundreds of scans cannot afford.
type picturePDF struct {
	w       io.Writer
	written int64
	offsets []int64 // of the objects, from number 1
	err     error
}

// The catalogue and the page tree come first. Each page then has itself, its content and its picture.
const firstPageObject, objectsPerPage = 3, 3

func newPicturePDF(w io.Writer, pages int) *picturePDF {
	var kids []byte
	for i := range pages {
		kids = fmt.Appendf(kids, "%d 0 R ", firstPageObject+objectsPerPage*i)
	}

	p := &picturePDF{w: w}
	p.printf("%%PDF-1.4\n%%\xE2\xE3\xCF\xD3\n")
	p.object("<</Type/Catalog/Pages 2 0 R>>")
	p.object("<</Type/Pages/Count %d/Kids[%s]>>", pages, kids)
	return p
}

func (p *picturePDF) printf(format string, args ...any) {
	if p.err != nil {
		return
	}
	n, err := fmt.Fprintf(p.w, format, args...)
	p.written, p.err = p.written+int64(n), err
}

func (p *picturePDF) object(format string, args ...any) {
	p.offsets = append(p.offsets, p.written)
	p.printf("%d 0 obj\n", len(p.offsets))
	p.printf(format, args...)
	p.printf("\nendobj\n")
}

func (p *picturePDF) stream(entries string, data []byte) {
	p.object("<<%s/Length %d>>\nstream\n%s\nendstream", entries, len(data), data)
}

func (p *picturePDF) addPage(x document.Facsimile) {
	colours, filter := "DeviceRGB", "FlateDecode"
	if x.Grey {
		colours = "DeviceGray"
	}
	if x.JPEG {
		filter = "DCTDecode"
	}

	page := len(p.offsets) + 1
	p.object("<</Type/Page/Parent 2 0 R/MediaBox[0 0 %.2f %.2f]/Contents %d 0 R/Resources<</XObject<</P %d 0 R>>>>>>", x.Width, x.Height, page+1, page+2)
	p.stream("", fmt.Appendf(nil, "%.2f 0 0 %.2f 0 0 cm /P Do", x.Width, x.Height))
	p.stream(fmt.Sprintf("/Type/XObject/Subtype/Image/Width %d/Height %d/BitsPerComponent 8/ColorSpace/%s/Filter/%s", x.Size.X, x.Size.Y, colours, filter), x.Data)
}

func (p *picturePDF) finish() error {
	start := p.written
	p.printf("xref\n0 %d\n0000000000 65535 f \n", len(p.offsets)+1)
	for _, offset := range p.offsets {
		p.printf("%010d 00000 n \n", offset)
	}
	p.printf("trailer\n<</Size %d/Root 1 0 R>>\nstartxref\n%d\n%%%%EOF\n", len(p.offsets)+1, start)
	return p.err
}
