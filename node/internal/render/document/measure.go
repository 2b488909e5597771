package document

import (
	"cmp"
	"errors"
	"fmt"
	"image"
	"io"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/klippa-app/go-pdfium/references"
	"github.com/klippa-app/go-pdfium/requests"
	"github.com/richardlehane/msoleps"
	"golang.org/x/text/unicode/norm"

	"dengbei/node/internal/render/fonts"
	"dengbei/node/internal/render/office"
	"dengbei/node/internal/render/textdiff"
	"dengbei/registry/certificatepdf"
	"dengbei/registry/inspection/delivery"
)

const (
	inkCells    = 16  // along each side of a page
	inkPixels   = 320 // the longer side
	maxInkPages = 200
)

// Measure is what a conversion has to preserve of a file.
type Measure struct {
	Pages       int              // of an Office file: what it states, which depends on the fonts of who saved it; 0 if it states none
	Characters  map[rune]int     // how often each letter and digit occurs
	Ink         []Ink            // of the first pages of a PDF
	Comments    []Comment        // of a PDF
	Unembedded  []rune           // Chinese characters that a PDF prints in fonts that it does not embed
	Garbled     bool             // a PDF has text in an unknown encoding, in a font that it does not embed
	Producer    string           // of a PDF
	Stored      *textdiff.Stored // of an Office file
	Extras      office.Extras    // likewise
	Unstored    bool             // a workbook has a formula without a stored value
	TooWide     bool             // a table of a DOCX file is wider than its page
	NoGlyph     []rune           // characters of an Office file that no font of the converter has
	Printed     []PrintedPage    // of a PDF
	FontMissing bool             // it has Chinese text, and no Chinese font is installed
}

// HasChinese reports whether the text has a Chinese character.
func (m Measure) HasChinese() bool {
	for r := range m.Characters {
		if unicode.Is(unicode.Han, r) {
			return true
		}
	}
	return false
}

// Ink says how dark and how red each cell of a page is, from 0 to 255. Red is that of seals and letterheads.
type Ink struct {
	Dark, Red InkPlane
	Shapes    map[rune]Shape
}

// InkPlane is the cells of a page by row and column.
type InkPlane [inkCells][inkCells]uint8

// Measure reads a whole PDF or Office file.
func (e *Engine) Measure(f File) (m Measure, err error) {
	defer blame(&err)
	doc, content, err := e.open(f)
	if err != nil {
		return m, err
	}
	m.Characters = map[rune]int{}
	count := func(text string) {
		m.FontMissing = m.FontMissing || e.fonts().Lacks(text)
		for _, r := range norm.NFKC.String(text) {
			if unicode.IsLetter(r) || unicode.IsDigit(r) {
				m.Characters[unicode.ToLower(r)]++
			}
		}
	}
	if content != nil {
		e.cfg.Step(programPages * e.cfg.Timeout)
		file, err := readOffice(f, office.Print)
		m.Extras = file.Extras
		m.Stored, m.Unstored, m.TooWide, m.Pages = &file.Text, file.Unstored, file.TooWide, statedPages(f)
		text := strings.Join(file.Text.Passages, "\n")
		count(text)
		m.NoGlyph = e.missingGlyphs(text + strings.Join(file.Text.Optional, "\n"))
		return m, err
	}
	defer doc.close()
	pdf, ok := doc.(*pdfDocument)
	if !ok {
		return m, ErrUnsupported
	}
	if meta, err := e.pdf.FPDF_GetMetaText(&requests.FPDF_GetMetaText{Document: pdf.handle, Tag: "Producer"}); err == nil {
		m.Producer = trim(meta.Value, 100)
	}
	m.Pages = pdf.pages()
	if err := e.checkWhole(f, doc); err != nil {
		return m, err
	}
	for page := range m.Pages {
		e.cfg.Step(e.cfg.Timeout)
		m.Garbled = !pdf.legible(page) || m.Garbled
		var annotated pageGraphics
		if pdf.addAnnotations(&annotated, page); annotated.undrawn {
			return m, errPrintsMore
		}
		if m.Comments, err = pdf.appendComments(m.Comments, page); err != nil {
			return m, err
		}
		err := pdf.characters(pdf.page(page), func(text references.FPDF_TEXTPAGE, chars []rune) (err error) {
			if m.Unembedded, err = pdf.appendUnembedded(m.Unembedded, text, chars); err != nil || page >= maxInkPages {
				return err
			}
			img, err := pdf.draw(page, inkPixels, &Notes{})
			if err != nil {
				return err
			}
			if m.Ink = append(m.Ink, inkOf(img)); slices.ContainsFunc(chars, func(r rune) bool { return unicode.Is(unicode.Han, r) }) {
				m.Ink[page].Shapes, err = pdf.shapes(page, text, chars)
			}
			return err
		})
		if err != nil {
			pdf.failed = true
			return m, err
		}
		printed, err := pdf.printedPage(page)
		if err != nil {
			return m, err
		}
		m.Printed = append(m.Printed, printed)
		count(printed.Text)
	}
	return m, nil
}

// checkWhole fails for a PDF of which a page may lack something. That would be missing from the result too, and so compare as equal.
func (e *Engine) checkWhole(f File, doc document) error {
	lettering := e.survey(f, doc, 0, doc.pages()).lettering()
	switch {
	case lettering.Unparsed && f.Content.Size() > e.maxParsedBytes():
		return fmt.Errorf("%w: its objects cannot be read within %d MiB", ErrLimit, e.maxParsedBytes()>>20)
	case lettering.Unparsed:
		return errors.New("its objects cannot be read")
	case lettering.PrintsMore:
		return errPrintsMore
	}

	for page := range doc.pages() {
		if lettering.Lacks(page + 1) {
			return fmt.Errorf("page %d cannot be drawn", page+1)
		}
	}
	return nil
}

// errPrintsMore is returned because a conversion keeps only what a screen shows, and would drop a mark that is only printed.
var errPrintsMore = fmt.Errorf("%w: it has a layer or a stamp that shows only in print", ErrUnsupported)

// missingGlyphs asks the fonts, because LibreOffice gives the box that it prints for a missing glyph the right text.
func (e *Engine) missingGlyphs(text string) []rune {
	dirs := certificatepdf.FontDirs()
	files := certificatepdf.FontFiles(dirs)
	if fallback, err := certificatepdf.FontPath(append(dirs, e.cfg.FontDirs[1])); err == nil {
		files = append([]string{fallback}, files...)
	}
	return fonts.Missing(files, text)
}

func inkOf(img *image.RGBA) (ink Ink) {
	var dark, red, pixels [inkCells][inkCells]int
	width, height := img.Rect.Dx(), img.Rect.Dy()
	for y := range height {
		for x := range width {
			c, row, column := img.RGBAAt(x, y), y*inkCells/height, x*inkCells/width
			dark[row][column] += 255 - int(min(c.R, c.G, c.B))
			red[row][column] += max(0, int(c.R)-int(max(c.G, c.B)))
			pixels[row][column]++
		}
	}
	for row := range inkCells {
		for column := range inkCells {
			n := max(1, pixels[row][column])
			ink.Dark[row][column], ink.Red[row][column] = uint8(dark[row][column]/n), uint8(red[row][column]/n)
		}
	}
	return ink
}

var pageCount = regexp.MustCompile(`(?:<Pages>|meta:page-count=")(\d{1,6})`)

// statedPages returns the number of slides, or else that of pages or slides in the properties of an Office file, or 0.
func statedPages(f File) (pages int) {
	defer func() { _ = recover() }()                                                                   // damaged properties only lose the number
	if parts, err := delivery.OpenParts(f.Content, f.Content.Size()); err == nil && f.Kind == Zipped { // a DOC file holds a ZIP file too
		for name := range parts.Entries {
			if isSlide, _ := path.Match("ppt/slides/slide*.xml", name); isSlide {
				pages++
			}
		}
		if part := cmp.Or(parts.Find("docProps/app.xml"), parts.Find("meta.xml")); part != nil {
			if r, err := part.Open(); err == nil {
				b, _ := io.ReadAll(io.LimitReader(r, 1<<20))
				if m := pageCount.FindSubmatch(b); m != nil && pages == 0 {
					pages, _ = strconv.Atoi(string(m[1]))
				}
				r.Close()
			}
		}
		return pages
	}
	streams, _ := delivery.OpenStreams(f.Content, f.Content.Size()) // none if it is no compound file
	for _, name := range []string{"summaryinformation", "documentsummaryinformation"} {
		if streams[name] == nil {
			continue
		}
		if set, err := msoleps.NewFrom(streams[name]); err == nil {
			for _, p := range set.Property {
				if p != nil && (p.Name == "PageCount" || p.Name == "Slide count") {
					pages, _ = strconv.Atoi(p.String())
				}
			}
		}
	}
	return max(pages, 0)
}
