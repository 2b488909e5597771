package render

import (
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime/debug"
	"time"

	"dengbei/node/internal/render/document"
)

// workerMark is the environment variable that makes a process a worker. Its value is the worker's temporary directory.
const workerMark = "DENGBEI_RENDER_WORKER"

// The switch is here and not in main because every program that embeds a node, and every test binary, must be able to serve as its own
// worker. Without it such a program would start itself a second time.
func init() {
	tempDir := os.Getenv(workerMark)
	if tempDir == "" {
		return
	}
	if err := serve(os.Stdin, os.Stdout, tempDir); !errors.Is(err, io.EOF) {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

// parent is the worker's connection to the node.
type parent struct {
	enc *gob.Encoder
	dec *gob.Decoder
	err error // the first failure
}

func (p *parent) send(m message) {
	if p.err == nil {
		p.err = p.enc.Encode(m)
	}
}

func (p *parent) ask(m message) (yes bool) {
	if p.send(m); p.err == nil {
		p.err = p.dec.Decode(&yes)
	}
	return yes
}

// serve answers requests until the parent closes the connection.
func serve(in io.Reader, out io.Writer, tempDir string) error {
	p := &parent{enc: gob.NewEncoder(out), dec: gob.NewDecoder(in)}
	var c Config
	if err := p.dec.Decode(&c); err != nil {
		return err
	}
	// If the machine runs out of memory, Linux should end the worker and not the node.
	_ = os.WriteFile("/proc/self/oom_score_adj", []byte("1000"), 0)
	debug.SetMemoryLimit(c.MemoryBytes / 2)
	if dir := os.Getenv(cacheVariable); dir != "" { // the render service cannot reach the node's
		c.CacheDir = dir
	}
	engine := document.NewEngine(document.Config{
		Timeout: c.Timeout, MemoryBytes: c.MemoryBytes, CacheDir: c.CacheDir, TempDir: tempDir, FontDirs: [2]string{"/usr/share/fonts", c.FontDir},
		OCR: c.OCR, LibreOffice: c.LibreOffice, Start: confinedStart, MemoryFile: memoryFile,
		Step: func(d time.Duration) { p.send(message{Step: d}) },
	})
	for p.send(message{}); p.err == nil; {
		var req request
		if err := p.dec.Decode(&req); err != nil {
			return err
		}
		content := &remoteFile{parent: p, sizeBytes: req.SizeBytes, blocks: map[int64][]byte{}}
		res := answer(engine, p, req, document.File{Name: req.Name, Kind: req.Kind, Content: io.NewSectionReader(content, 0, req.SizeBytes)})
		res.MemoryBytes = memoryOf(os.Getpid())
		p.send(message{Result: &res})
	}
	return p.err
}

func answer(engine *document.Engine, p *parent, req request, f document.File) (res result) {
	var err error
	if v := req.View; v != nil {
		var page document.Page
		page, err = engine.Page(f, *v)
		res.Page = Page(page)
	} else if req.Freeze && req.Kind == document.PDF {
		res.Frozen, err = engine.FontUpdate(f)
	} else if req.Freeze {
		res.Frozen, err = engine.Freeze(f, req.Widen)
	} else if req.Facsimile != 0 {
		res.Facsimile, err = engine.Facsimile(f, req.Facsimile)
	} else if req.Measure {
		res.Measure, err = engine.Measure(f)
	} else if req.Heads != nil {
		res.Heads, err = engine.ReadHeads(f, *req.Heads)
	} else {
		scans := document.Scans{Known: req.Known, Part: req.Part}
		if req.Recognise {
			scans.Claim = func(s Scan) bool { return p.ask(message{Claim: &s}) }
			scans.Keep = func(s Scan) bool { return p.ask(message{Scan: &s}) }
		}
		res.Extract, err = engine.Extract(f, scans)
	}
	if err != nil {
		res.fail(err)
	}
	return res
}

// maxBlocks bounds the worker's cache of one file: 16 MiB.
const maxBlocks = 64

// remoteFile reads the file of the current request from the parent. It is not safe for concurrent use.
type remoteFile struct {
	parent    *parent
	sizeBytes int64
	blocks    map[int64][]byte
}

func (f *remoteFile) ReadAt(b []byte, offset int64) (n int, err error) {
	for n < len(b) {
		at := offset + int64(n)
		if at < 0 || at >= f.sizeBytes {
			return n, io.EOF
		}
		block, err := f.block(at / blockBytes)
		if err != nil {
			return n, err
		}
		n += copy(b[n:], block[at%blockBytes:])
	}
	return n, nil
}

func (f *remoteFile) block(i int64) ([]byte, error) {
	if block, ok := f.blocks[i]; ok {
		return block, nil
	}
	if len(f.blocks) == maxBlocks {
		clear(f.blocks)
	}
	var block []byte
	if f.parent.send(message{Read: &read{Block: i}}); f.parent.err == nil {
		f.parent.err = f.parent.dec.Decode(&block)
	}
	if f.parent.err != nil {
		return nil, f.parent.err
	}
	f.blocks[i] = block
	return block, nil
}
