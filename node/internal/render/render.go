// Package render draws pages of submitted files, extracts their text, and converts them to PDF/A.
//
// Files are untrusted, so they are parsed in a worker process with limits on time and memory. The worker is the running executable, started
// again with an environment mark. It starts on first use, serves one file after another, and is replaced after a crash or a limit. It reads a
// file through its parent, and only the parts that it needs. Under the package, workers and converters run in the render service.
//
// The package does not decide who may see a file.
package render

import (
	"cmp"
	"context"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"sync/atomic"
	"time"

	"dengbei/node/internal/render/document"
	"dengbei/registry/certificatepdf"
	"dengbei/registry/inspection/delivery"
)

// Errors that describe a file. Trying again gives the same result. Any other error is that of the context, of reading the content, or of
// starting the worker.
var (
	// ErrUnsupported is returned for a format that cannot be displayed.
	ErrUnsupported = document.ErrUnsupported
	// ErrDamaged is returned for a file that cannot be read as what it claims to be, or that crashes the worker.
	ErrDamaged = document.ErrDamaged
	// ErrEncrypted is returned for a file that needs a password.
	ErrEncrypted = document.ErrEncrypted
	// ErrLimit is returned for a file that needs more time or memory than the worker has.
	ErrLimit = document.ErrLimit
	// ErrNoPage is returned for a page that the file does not have.
	ErrNoPage = document.ErrNoPage
)

// MaxTextBytes bounds the result of [Renderer.Extract].
const MaxTextBytes = document.MaxTextBytes

// Config sets up a [Renderer]. The zero value works.
type Config struct {
	Timeout     time.Duration // for one page; default 30 s
	MemoryBytes int64         // of one worker; default 1 GiB
	CacheDir    string        // for the compiled PDF engine; default: the service's or the user's cache directory
	FontDir     string        // searched beside /usr/share/fonts; default /usr/local/share/fonts
	OCR         string        // dengbei-ocr or a Tesseract; empty: scans have no text
	LibreOffice string        // the program; empty: Office files are displayed as text
	OCRWorkers  int           // calls of [Renderer.Recognise] that run at once; the default depends on processors and memory

	// WorkDir has the files that a worker hands to LibreOffice, unless the render service runs it. It must be absolute and hold nothing else,
	// because [New] deletes what a crash has left there. Default: the system's temporary folder, which nothing sweeps.
	WorkDir string
}

// Renderer draws pages and extracts text. It is safe for concurrent use.
type Renderer struct {
	cfg Config
	// Separate workers, so that neither a person nor a submission waits behind background indexing.
	pages, texts    *worker
	heads, fullText *pool
	fallbackFont    atomic.Pointer[string]
}

// New returns a renderer. It starts no process yet.
func New(c Config) *Renderer {
	c.Timeout = cmp.Or(c.Timeout, 30*time.Second)
	c.MemoryBytes = cmp.Or(c.MemoryBytes, 1<<30)
	c.CacheDir = cmp.Or(c.CacheDir, defaultCacheDir())
	c.FontDir = cmp.Or(c.FontDir, "/usr/local/share/fonts")
	if c.OCRWorkers == 0 {
		c.OCRWorkers = defaultOCRWorkers(runtime.GOMAXPROCS(0), serverMemory(), c.MemoryBytes)
	}
	if c.WorkDir != "" {
		_ = os.RemoveAll(c.WorkDir) // the search after a deletion tries again, and reports a failure
	}

	return &Renderer{
		cfg: c, pages: newWorker(c), texts: newWorker(c),
		heads: newPool(HeadReaders(), c, newWorker), fullText: newPool(c.OCRWorkers, c, newBackgroundWorker),
	}
}

// OCRWorkers is how many calls of [Renderer.Recognise] run at once.
func (r *Renderer) OCRWorkers() int { return r.cfg.OCRWorkers }

// FontDirs returns the system's font directories and the configured one.
func (r *Renderer) FontDirs() []string { return append(certificatepdf.FontDirs(), r.cfg.FontDir) }

// FallbackFont returns the file for [Converter.FallbackFont], or "" if no Chinese TrueType font is installed.
func (r *Renderer) FallbackFont() string {
	if known := r.fallbackFont.Load(); known != nil {
		if _, err := os.Stat(*known); err == nil {
			return *known
		}
	}
	path, _ := certificatepdf.FontPath(r.FontDirs()) // a file that embeds its fonts needs none
	r.fallbackFont.Store(&path)
	return path
}

func defaultCacheDir() string {
	if dir := os.Getenv(cacheVariable); dir != "" {
		return dir
	}
	dir, err := os.UserCacheDir()
	if err != nil {
		return ""
	}
	return filepath.Join(dir, "dengbei")
}

// Close ends the workers. Calls under way and later calls fail.
func (r *Renderer) Close() error {
	r.fullText.close()
	r.pages.close()
	r.texts.close()
	r.heads.close()
	return nil
}

// Extract is the text of a file, and whether anything is missing from it.
type Extract = document.Extract

// Extract returns the text of a file and of the files inside it as valid UTF-8, cut at [MaxTextBytes]. It runs no OCR: a scanned page
// has text only if it is known. An unsupported format gives an empty, partial text and no error. Plain text needs no process.
func (r *Renderer) Extract(ctx context.Context, name string, content io.ReaderAt, size int64, known []Scan, part Part) (Extract, error) {
	return r.extract(ctx, request{Name: name, SizeBytes: size, Known: known, Part: part}, content)
}

// The pages of a file whose text is wanted. The zero Part is the whole file.
type (
	Part  = document.Part
	Range = document.Range
)

// Scan is what OCR has read on one page.
type Scan = document.Scan

// The program that reads with the PP-OCR models, and [Scan.Engine] for what it has read.
const (
	PPOCRProgram = document.PPOCRProgram
	PPOCREngine  = document.PPOCREngine
)

// EngineOf returns [Scan.Engine] for what a program reads.
func EngineOf(program string) string { return document.EngineOf(program) }

// PageSink takes the pages that OCR reads.
type PageSink struct {
	// Claim gets the place of a page, and reports whether this call is to read it. So several calls can share a file.
	Claim func(Scan) bool
	// Keep gets the page that was claimed last, unless reading it has failed. It reports whether to go on.
	Keep func(Scan) bool
}

// Recognise has OCR read the scanned pages of a file that are not known, or only from a lesser engine, at the lowest priority.
func (r *Renderer) Recognise(ctx context.Context, name string, content io.ReaderAt, size int64, known []Scan, part Part, pages PageSink) error {
	_, err := r.extract(ctx, request{Name: name, SizeBytes: size, Known: known, Part: part, Recognise: true, pages: pages}, content)
	return err
}

func (r *Renderer) extract(ctx context.Context, req request, content io.ReaderAt) (Extract, error) {
	name, size := req.Name, req.SizeBytes
	kind, err := document.Detect(name, content, size)
	switch {
	case err != nil:
		return Extract{}, err
	case kind == document.Plain && !document.IsMarkup(name, io.NewSectionReader(content, 0, size)), kind == document.Delimited:
		text, truncated, err := document.PlainText(content, size, MaxTextBytes)
		return Extract{Text: text, Partial: truncated}, err
	case kind == document.Unknown && document.MayShowPages(document.File{Name: name, Content: io.NewSectionReader(content, 0, size)}):
		return Extract{Partial: true, Unread: 1}, nil
	case kind == document.Unknown && !delivery.IsArchive(content, size):
		return Extract{Partial: true}, nil
	case kind.IsImage() && kind != document.TIFF && req.Known == nil && !req.Recognise:
		return Extract{Partial: true, Scanned: 1, Waiting: 1, Unread: 1}, nil
	}

	req.Kind = kind
	do := r.texts.do
	if req.Recognise {
		do = r.fullText.do
	}
	res, err := do(ctx, req, content)
	return res.Extract, err
}

// The arguments and results of [Renderer.ReadHeads].
type (
	HeadQuery = document.HeadQuery
	Heads     = document.Heads
	Head      = document.Head
)

// HeadReaders is how many calls of [Renderer.ReadHeads] run at once: one for each processor, within a bound on memory.
func HeadReaders() int { return min(runtime.GOMAXPROCS(0), 16) }

// ReadHeads has OCR read the lines at the heads of scanned pages that may hold a secrecy mark, however the pages are turned. It returns
// nothing for a file that is no scan, and without OCR.
func (r *Renderer) ReadHeads(ctx context.Context, name string, content io.ReaderAt, size int64, q HeadQuery) (Heads, error) {
	if r.cfg.OCR == "" {
		return Heads{}, nil
	}
	kind, err := document.Detect(name, content, size)
	switch {
	case err == nil && kind == document.Unknown && document.IsForeignPhotograph(content): // a scan that cannot be read, and not a file without scans
		return Heads{}, document.ErrUnsupported
	case err != nil, kind == document.Unknown, kind == document.Plain, kind == document.Delimited, kind == document.Workbook:
		return Heads{}, err
	case q.Later && !q.Every && (kind == document.Image || kind == document.JPEG2000):
		return Heads{Pages: 1}, nil
	}
	res, err := r.heads.do(ctx, request{Name: name, Kind: kind, SizeBytes: size, Heads: &q}, content)
	return res.Heads, err
}

// View says which page to draw, and how.
type View = document.View

// Page is one page of a file.
type Page struct {
	JPEG  []byte
	Pages int // of the file
	Notes document.Notes
}

// Page draws one page of a file. With [ErrNoPage], Pages is set.
func (r *Renderer) Page(ctx context.Context, name string, content io.ReaderAt, size int64, v View) (Page, error) {
	kind, err := document.Detect(name, content, size)
	switch {
	case err != nil:
		return Page{}, err
	case kind == document.Unknown:
		return Page{}, ErrUnsupported
	case kind == document.Image && v.Page != 1: // counting the pages of an item's scans needs no process
		return Page{Pages: 1}, ErrNoPage
	}
	res, err := r.pages.do(ctx, request{Name: name, Kind: kind, SizeBytes: size, View: &v}, content)
	return res.Page, err
}
