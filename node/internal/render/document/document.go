// Package document reads the formats that the viewer displays. Except for [Detect], [IsMarkup] and [PlainText], it trusts a file to end and to fit into
// memory, so it belongs in the worker process of package render.
package document

import (
	"bytes"
	"errors"
	"fmt"
	"image"
	"image/jpeg"
	"io"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/klippa-app/go-pdfium"

	"dengbei/node/internal/host/clip"
	"dengbei/node/internal/render/fonts"
	"dengbei/registry/inspection/delivery"
)

// Errors that describe a file; see package render.
var (
	ErrUnsupported = errors.New("this format cannot be displayed")
	ErrDamaged     = errors.New("the file is damaged")
	ErrEncrypted   = errors.New("the file is protected by a password")
	ErrLimit       = errors.New("the file exceeds the viewer's limits")
	ErrNoPage      = errors.New("the file has no such page")
)

// errSetup marks a failure of this machine, which says nothing about the file.
var errSetup = errors.New("check the viewer section of the configuration")

const (
	// MaxTextBytes bounds extracted text: some 350,000 Chinese characters.
	MaxTextBytes = 1 << 20

	maxShownBytes = 8 << 20   // of text that is laid out as pages
	maxWholeBytes = 128 << 20 // of a file or a part of one that must be in memory
	maxJPEGBytes  = 3 << 20   // fits into a gRPC message
	pagePixels    = 1754      // the longer side: A4 at 150 dpi
	ocrPixels     = 3508      // A4 at 300 dpi
)

// Config is what an [Engine] works with.
type Config struct {
	Timeout           time.Duration // for one page
	MemoryBytes       int64
	CacheDir, TempDir string
	FontDirs          [2]string // PDFium looks in two
	OCR, LibreOffice  string
	// Start starts one of those programs, which may write to workDir.
	Start      func(cmd *exec.Cmd, program, workDir string) error
	MemoryFile func() (*os.File, error)  // returns a file that is on no disk
	Step       func(limit time.Duration) // announces a step that has its own time limit
}

// Engine reads one file at a time. It loads fonts, the PDF engine and OCR when they are first needed.
type Engine struct {
	cfg        Config
	fontSet    *fonts.Set
	pdfPool    pdfium.Pool
	pdf        pdfium.Pdfium
	converted  conversion
	tesseracts map[string]*tesseract // by segmentation mode
	ppocr      *ppocr
}

// NewEngine returns an engine.
func NewEngine(c Config) *Engine { return &Engine{cfg: c, tesseracts: map[string]*tesseract{}} }

func (e *Engine) fonts() *fonts.Set {
	if e.fontSet == nil {
		e.fontSet = fonts.Load(e.cfg.FontDirs[:])
	}
	return e.fontSet
}

// File is a file of a known kind.
type File struct {
	Name    string
	Kind    Kind
	Content *io.SectionReader

	formatted bool // read cells as they are displayed
}

// Notes says how a page differs from the original.
type Notes struct {
	TextOnly    bool // an Office file without its layout and pictures
	Truncated   bool // the pages end before the file does
	FontMissing bool // no Chinese font is installed
	Incomplete  bool // something on the page could not be drawn
}

// Page is one page with its watermark.
type Page struct {
	JPEG  []byte
	Pages int
	Notes Notes
}

// document is an open file. Pages count from 0.
type document interface {
	pages() int
	// draw returns a page whose longer side has about so many pixels.
	draw(page, pixels int, notes *Notes) (*image.RGBA, error)
	text(page int) (string, error)
	close()
}

// flow is a file without pages of its own: running text, or tables.
type flow struct {
	text   string
	sheets []sheet
	notes  Notes
	// Of an Office file:
	frozen   *File // a text document or presentation as it is printed
	pictures bool
}

// open returns either a document or a flow.
func (e *Engine) open(f File) (document, *flow, error) {
	var doc document
	var content *flow
	var err error
	switch f.Kind {
	case PDF:
		doc, err = e.openPDF(f.Content)
	case Image:
		doc = picture{f.Content}
	case JPEG2000:
		doc, err = e.openJPEG2000(f.Content)
	case TIFF:
		doc, err = openTIFF(f.Content)
	case Mail:
		doc, err = e.openMail(f)
	case Delimited:
		if content, err = readSheets(f); err == nil {
			break
		}
		fallthrough // it is text in any case
	case Plain:
		content = &flow{}
		content.text, content.notes.Truncated, err = PlainText(f.Content, f.Content.Size(), maxShownBytes)
	case Workbook:
		content, err = readSheets(f)
	case Zipped:
		doc, content, err = e.openZipped(f)
	case Flat:
		doc, content, err = e.openFlat(f)
	case Compound:
		content, err = readCompound(f)
	case RTF:
		content, err = readRTF(f.Content)
	default:
		err = ErrUnsupported
	}
	return doc, content, err
}

// View says which page to draw, and how.
type View struct {
	Page      int    // from 1
	Large     bool   // twice the resolution
	Rotation  int    // clockwise: 0, 90, 180 or 270 degrees
	Watermark string // repeated across the page
	Bare      bool   // without the watermark and its strip
}

// Page draws a page.
func (e *Engine) Page(f File, v View) (page Page, err error) {
	defer blame(&err)
	doc, err := e.paginate(f, &page.Notes)
	if err != nil {
		return page, err
	}
	defer doc.close()
	if page.Pages = doc.pages(); page.Pages == 0 {
		return page, errors.New("it has no pages")
	}
	if v.Page < 1 || v.Page > page.Pages {
		return page, ErrNoPage
	}
	pixels := pagePixels
	if v.Large {
		pixels *= 2
	}
	img, err := e.drawForViewer(f, doc, v.Page-1, pixels, &page.Notes)
	if err != nil {
		return page, err
	}
	img = orient(img, map[int]uint32{90: 6, 180: 3, 270: 8}[v.Rotation]) // as Exif numbers them
	if !v.Bare {
		img = e.watermark(img, v.Watermark)
		page.Notes.FontMissing = page.Notes.FontMissing || e.fonts().Lacks(v.Watermark)
	}
	page.JPEG, err = encode(img)
	return page, err
}

func (e *Engine) paginate(f File, notes *Notes) (document, error) {
	f.formatted = true
	doc, content, err := e.read(f)
	if err != nil || content == nil {
		return doc, err
	}
	notes.Incomplete = content.notes.Incomplete || content.pictures && !content.notes.TextOnly
	if content.notes.TextOnly && e.cfg.LibreOffice != "" {
		// The text is still worth showing if the conversion fails, and the page says that it is only the text.
		if doc, err := e.convert(f); err == nil {
			return doc, nil
		}
	}
	notes.TextOnly, notes.Truncated = content.notes.TextOnly, content.notes.Truncated
	return e.layOut(content), nil
}

func (e *Engine) layOut(content *flow) document {
	if content.sheets != nil {
		return layOutSheets(e.fonts(), content.sheets)
	}
	return layOutText(e.fonts(), content.text)
}

func encode(img *image.RGBA) ([]byte, error) {
	var b bytes.Buffer
	for _, quality := range []int{85, 50, 15} {
		b.Reset()
		if err := jpeg.Encode(&b, img, &jpeg.Options{Quality: quality}); err != nil || b.Len() <= maxJPEGBytes {
			return b.Bytes(), err
		}
	}
	if smaller := shrink(img, pagePixels); smaller.Rect != img.Rect { // a long page full of print
		return encode(smaller)
	}
	return nil, fmt.Errorf("%w: the page has too much detail", ErrLimit)
}

// blame turns a panic into an error, and counts an error without a known cause as damage.
func blame(err *error) {
	if p := recover(); p != nil {
		*err = fmt.Errorf("%v", p)
	}
	if errors.Is(*err, delivery.ErrDocumentTooLarge) {
		*err = ErrLimit
	}
	for _, known := range []error{nil, ErrUnsupported, ErrDamaged, ErrEncrypted, ErrLimit, ErrNoPage, errSetup} {
		if errors.Is(*err, known) {
			return
		}
	}
	*err = fmt.Errorf("%w: %w", ErrDamaged, *err)
}

// trim returns at most so many bytes of text, as valid UTF-8 without space around it.
func trim(text string, maxBytes int) string {
	return strings.TrimSpace(clip.Bytes(text, maxBytes))
}

// readWhole reads what must be in memory at once.
func readWhole(r io.Reader, sizeBytes int64) ([]byte, error) {
	if sizeBytes < 0 || sizeBytes > maxWholeBytes {
		return nil, fmt.Errorf("%w: more than %d MiB", ErrLimit, maxWholeBytes>>20)
	}
	b := make([]byte, sizeBytes)
	_, err := io.ReadFull(r, b)
	return b, err
}

// fromStart returns a reader of all of r with a position of its own.
func fromStart(r *io.SectionReader) *io.SectionReader { return io.NewSectionReader(r, 0, r.Size()) }
