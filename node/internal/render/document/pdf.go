package document

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"image"
	"image/draw"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"

	"github.com/klippa-app/go-pdfium"
	"github.com/klippa-app/go-pdfium/enums"
	pdferrors "github.com/klippa-app/go-pdfium/errors"
	"github.com/klippa-app/go-pdfium/references"
	"github.com/klippa-app/go-pdfium/requests"
	"github.com/klippa-app/go-pdfium/webassembly"
	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"
	"github.com/tetratelabs/wazero/experimental"

	"dengbei/node/internal/render/ofd"
	"dengbei/node/internal/render/pagetext"
)

// compileTimeout allows for a slow machine. Compiling happens once for each version, and does not depend on any file.
const compileTimeout = 10 * time.Minute

// startPDFium returns PDFium, which runs as WebAssembly and sees no files but the fonts.
func (e *Engine) startPDFium() (_ pdfium.Pdfium, err error) {
	if e.pdf != nil {
		return e.pdf, nil
	}
	e.cfg.Step(compileTimeout)
	defer e.cfg.Step(e.cfg.Timeout)
	if e.pdfPool == nil {
		e.pdfPool, err = e.compileWithCache()
	}
	if err == nil {
		e.pdf, err = e.pdfPool.GetInstance(compileTimeout)
	}
	if err != nil {
		return nil, fmt.Errorf("start the PDF engine: %w: %w", err, errSetup)
	}
	return e.pdf, nil
}

// compileWithCache goes without the cache if it cannot be used, and replaces one that is damaged.
func (e *Engine) compileWithCache() (pdfium.Pool, error) {
	for attempt := 0; attempt < 2 && e.cfg.CacheDir != ""; attempt++ {
		dir := filepath.Join(e.cfg.CacheDir, "pdfium")
		if cache, err := wazero.NewCompilationCacheWithDir(dir); err == nil {
			if pool, err := e.compile(cache); err == nil {
				return pool, nil
			}
			_ = os.RemoveAll(dir) // if it stays, the second attempt fails too
		}
	}
	return e.compile(wazero.NewCompilationCache())
}

func (e *Engine) compile(cache wazero.CompilationCache) (pdfium.Pool, error) {
	const wasmPageBytes, maxWasmPages = 64 << 10, 1 << 16
	runtime := wazero.NewRuntimeConfig().WithCoreFeatures(api.CoreFeaturesV2 | experimental.CoreFeaturesExceptionHandling).
		WithMemoryLimitPages(uint32(min(e.cfg.MemoryBytes/2/wasmPageBytes, maxWasmPages))).WithCompilationCache(cache)
	files := wazero.NewFSConfig().WithFSMount(fontsOnly(e.cfg.FontDirs), "/")
	return webassembly.Init(webassembly.Config{
		Context: experimental.WithCompilationWorkers(context.Background(), 2), MaxIdle: 1, MaxTotal: 1,
		RuntimeConfig: runtime, FSConfig: files, Stdout: io.Discard, Stderr: io.Discard,
	})
}

// fontsOnly is a read-only file system with nothing but two font directories, at the places where PDFium looks. Mounting them directly does not
// work: PDFium stops listing a directory whose ".." it cannot see.
type fontsOnly [2]string

func (dirs fontsOnly) Open(name string) (fs.File, error) {
	for i, place := range []string{"usr/share/fonts/", "usr/local/share/fonts/"} {
		if rest, ok := strings.CutPrefix(name+"/", place); ok {
			return os.DirFS(dirs[i]).Open(path.Clean(rest))
		}
		if name == "." || strings.HasPrefix(place, name+"/") {
			return embed.FS{}.Open(".") // an empty directory
		}
	}
	return nil, fs.ErrNotExist
}

// pdfDocument is a PDF that is open in PDFium.
type pdfDocument struct {
	engine *Engine
	handle references.FPDF_DOCUMENT
	count  int
	failed bool

	content      *io.SectionReader
	legibility   map[int]bool // by page; see legible
	gbkFonts     []string
	restatements int
}

func (e *Engine) openPDF(content *io.SectionReader) (*pdfDocument, error) {
	pdf, err := e.startPDFium()
	if err != nil {
		return nil, err
	}
	opened, err := pdf.OpenDocument(&requests.OpenDocument{FileReader: fromStart(content), FileReaderSize: content.Size()})
	switch {
	case errors.Is(err, pdferrors.ErrPassword), errors.Is(err, pdferrors.ErrSecurity):
		return nil, ErrEncrypted
	case errors.Is(err, pdferrors.ErrFormat):
		return nil, errors.New("it is no valid PDF")
	case err != nil:
		e.resetPDFium()
		return nil, err
	}
	d := &pdfDocument{engine: e, handle: opened.Document, content: content, legibility: map[int]bool{}}
	count, err := pdf.FPDF_GetPageCount(&requests.FPDF_GetPageCount{Document: d.handle})
	if err != nil {
		e.resetPDFium()
		return nil, err
	}
	d.count = count.PageCount
	return d, nil
}

// openJPEG2000 uses PDFium's decoder, for Go has none.
func (e *Engine) openJPEG2000(content *io.SectionReader) (*pdfDocument, error) {
	b, err := readWhole(fromStart(content), content.Size())
	if err != nil {
		return nil, err
	}
	pdf, err := ofd.JPEG2000AsPDF(b)
	if err != nil {
		return nil, err
	}
	return e.openPDF(inMemory(pdf))
}

// resetPDFium drops the instance, whose memory may be in any state after a failure.
func (e *Engine) resetPDFium() {
	if e.pdf != nil {
		_ = e.pdf.Kill() // nothing else can be done with it
	}
	e.pdf = nil
}

func (d *pdfDocument) pages() int { return d.count }

func (d *pdfDocument) page(i int) requests.Page {
	return requests.Page{ByIndex: &requests.PageByIndex{Document: d.handle, Index: i}}
}

func (d *pdfDocument) draw(page, pixels int, notes *Notes) (*image.RGBA, error) {
	size, err := d.engine.pdf.GetPageSize(&requests.GetPageSize{Page: d.page(page)})
	if err != nil {
		d.failed = true
		return nil, err
	}
	return d.drawExactly(page, longerSide(size.Width, size.Height, pixels, pixels), notes)
}

// drawExactly returns a page whose longer side has so many pixels, however long the page is.
func (d *pdfDocument) drawExactly(page, pixels int, notes *Notes) (*image.RGBA, error) {
	notes.Incomplete = !d.legible(page) || notes.Incomplete || d.incomplete(page)
	d.supplyHeights(page)
	rendered, err := d.engine.pdf.RenderPageInPixels(&requests.RenderPageInPixels{
		Page: d.page(page), Width: pixels, Height: pixels, RenderFlags: enums.FPDF_RENDER_FLAG_ANNOT,
		RenderForm: true, Document: &d.handle, // seals are form fields
	})
	if err != nil {
		d.failed = true
		return nil, err
	}
	defer rendered.Cleanup()
	img := blank(rendered.Result.Width, rendered.Result.Height)
	src := rendered.Result.RenderedImage
	if m, ok := src.(*image.RGBA); ok && rendered.Result.HasTransparency { // despite its type, it is not premultiplied
		src = (*image.NRGBA)(m)
	}
	draw.Draw(img, img.Rect, src, image.Point{}, draw.Over)
	if d.engine.fonts().Lacks("档") {
		text, _ := d.text(page) // the page is drawn in any case
		notes.FontMissing = notes.FontMissing || d.engine.fonts().Lacks(text)
	}
	return img, nil
}

func (d *pdfDocument) text(page int) (string, error) {
	d.legible(page)
	glyphs, err := d.glyphs(page)
	if err != nil {
		d.failed = true
		return "", err
	}
	return pagetext.Read(glyphs), nil
}

func (d *pdfDocument) close() {
	if _, err := d.engine.pdf.FPDF_CloseDocument(&requests.FPDF_CloseDocument{Document: d.handle}); err != nil || d.failed {
		d.engine.resetPDFium()
	}
}
