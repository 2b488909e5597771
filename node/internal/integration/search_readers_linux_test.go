package integration

import (
	"archive/zip"
	"bytes"
	"context"
	"fmt"
	"image"
	"image/png"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/holdings/search"
	"dengbei/node/internal/render"
	"dengbei/node/nodepb"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

const ocrWorkers = 16

// fakeTesseract reads one word on every page.
const fakeTesseract = `#!/bin/sh
while read image && read blank; do
	printf '1\t\n4\t1\t1\t1\t1\t0\t0\t0\t9999\t999\t-1\t\n5\t1\t1\t1\t1\t1\t0\t0\t9999\t999\t95\t海塘\n1\t\n'
done
`

// parallelOCR has real workers. No page is stored until each of them holds one.
type parallelOCR struct {
	*search.Service
	allBusy func() // called each time that is so

	mu    sync.Mutex // guards the rest
	pages int
	full  chan struct{}
}

func newParallelOCR(t *testing.T, c *servicetest.Centre) *parallelOCR {
	program := filepath.Join(t.TempDir(), "tesseract")
	must(t, exec.Command("sh", "-c", `printf %s "$1" >"$0" && chmod +x "$0"`, program, fakeTesseract).Run()) // no child of ours may hold it open
	renderer := render.New(render.Config{OCR: program, OCRWorkers: ocrWorkers})
	t.Cleanup(func() { renderer.Close() })

	o, cfg := &parallelOCR{allBusy: func() {}, full: make(chan struct{})}, c.SearchConfig(&c.Services.Parts)
	cfg.Busy, cfg.Text, cfg.Readers = func() bool { return false }, renderer.Extract, renderer.OCRWorkers()
	cfg.Recognise = func(ctx context.Context, name string, content io.ReaderAt, size int64, known []render.Scan, part render.Part, pages render.PageSink) error {
		keep := pages.Keep
		pages.Keep = func(scan render.Scan) bool {
			if !t.Failed() {
				select {
				case <-o.arrive():
				case <-time.After(4 * time.Minute):
					t.Error("a worker is idle while pages wait")
				}
			}
			return keep(scan)
		}
		return renderer.Recognise(ctx, name, content, size, known, part, pages)
	}

	o.Service = search.New(cfg)
	c.Indexed(t, o.Service)
	return o
}

func (o *parallelOCR) arrive() <-chan struct{} {
	o.mu.Lock()
	defer o.mu.Unlock()
	full := o.full
	if o.pages++; o.pages%ocrWorkers == 0 {
		o.allBusy()
		close(full)
		o.full = make(chan struct{})
	}
	return full
}

// stripedPages returns so many different pictures.
func stripedPages(t *testing.T, n int) (pages []string) {
	for page := range n {
		img := image.NewGray(image.Rect(0, 0, 1000+page, 40))
		for i := range img.Pix {
			img.Pix[i] = 255 * uint8(min(i/4%5, 1))
		}
		var file strings.Builder
		must(t, png.Encode(&file, img))
		pages = append(pages, file.String())
	}
	return pages
}

func longFile(t *testing.T, pages []string) string {
	var file strings.Builder
	w := zip.NewWriter(&file)
	for i, page := range pages {
		member, err := w.Create(fmt.Sprint(i, ".png"))
		must(t, err)
		must(t, errorOf(io.WriteString(member, page)))
	}
	must(t, w.Close())
	return file.String()
}

// itemsOfOneFile registers a record with an item for each content.
func itemsOfOneFile(t *testing.T, c *servicetest.Centre, extension string, contents ...string) *registrypb.Record {
	files := map[string]string{"目录.csv": "档号,题名\n"}
	for i, content := range contents {
		files["目录.csv"] += fmt.Sprintf("A%02d,文件\n", i)
		files[fmt.Sprintf("A%02d.%s", i, extension)] = content
	}
	defer c.ListItems(t)
	return c.Delivered(t, intake.Record{Title: "文书", Form: "table"}, files)
}

func storedPages(t *testing.T, c *servicetest.Centre) (n int) {
	files, _ := filepath.Glob(c.SearchConfig(&c.Services.Parts).Node.Path("text", "*", "*"))
	for _, file := range files {
		content, err := os.ReadFile(file)
		must(t, err)
		n += bytes.Count(content, []byte(`"scan":`))
	}
	return n
}

func TestSixteenWorkersAreKeptBusy(t *testing.T) {
	fixture.Slow(t)
	pages := stripedPages(t, 3*ocrWorkers)
	long := longFile(t, pages)

	for _, row := range []struct {
		name, extension string
		items           []string
	}{{"short items", "png", pages}, {"one long file", "zip", []string{long}}, {"two items with the same file", "zip", []string{long, long}}} {
		t.Run(row.name, func(t *testing.T) {
			c := servicetest.NewCentre(t)
			itemsOfOneFile(t, c, row.extension, row.items...)
			ocr := newParallelOCR(t, c)
			must(t, errorOf(ocr.ReadScans(t.Context())))

			status, err := search.FullTextServer{Service: ocr.Service}.Show(c.Caller(t, "registrar", identity.Registrar), &nodepb.ShowFullTextRequest{})
			if err != nil || status.GetWaitingPages() != 0 || hitsFor(t, c, "海塘") != len(row.items) {
				t.Errorf("%v, %v; want all items found", status, err)
			}
			if stored := storedPages(t, c); ocr.pages != len(pages) || stored != len(pages) {
				t.Errorf("%d pages were read and %d stored; want each of %d once", ocr.pages, stored, len(pages))
			}
		})
	}
}

func TestABlockReachesAllPagesInHand(t *testing.T) {
	fixture.Slow(t)
	c := servicetest.NewCentre(t)
	rec := itemsOfOneFile(t, c, "zip", longFile(t, stripedPages(t, 2*ocrWorkers)))
	ocr := newParallelOCR(t, c)
	ocr.allBusy = func() { c.Block(t, rec.GetNumber()) }

	_, _ = ocr.ReadScans(t.Context()) // it may fail to open the record again
	if stored := storedPages(t, c); ocr.pages != ocrWorkers || stored != 0 {
		t.Errorf("%d pages were read and %d stored; want none begun or stored after the block", ocr.pages, stored)
	}
}

func TestARequestedItemGetsAllWorkers(t *testing.T) {
	fixture.Slow(t)
	c, pages := servicetest.NewCentre(t), stripedPages(t, 2*ocrWorkers)
	old := itemsOfOneFile(t, c, "zip", longFile(t, pages[:ocrWorkers]))
	itemsOfOneFile(t, c, "png", pages[ocrWorkers:]...)
	ocr, officer := newParallelOCR(t, c), c.Caller(t, "registrar", identity.Registrar)
	ocr.allBusy = func() { must(t, errorOf(search.FullTextServer{Service: ocr.Service}.Pause(officer, nil))) }

	ocr.ReadFirst(old.GetSeq(), 0)
	must(t, errorOf(ocr.ReadScans(t.Context())))
	read, _ := filepath.Glob(c.SearchConfig(&c.Services.Parts).Node.Path("text", "*"))
	if len(read) != 1 || filepath.Base(read[0]) != old.GetNumber() {
		t.Errorf("the first pages are of %q; want all of the requested record", read)
	}
}

func TestAnOpenedItemIsReadFirst(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t)
	old := itemsOfOneFile(t, c, "txt", servicetest.Scanned("水闸"), servicetest.Scanned("海塘"))
	itemsOfOneFile(t, c, "txt", servicetest.Scanned("泵站"))
	c.Transferred(t, old.GetNumber())
	officer, ocr := c.Caller(t, "registrar", identity.Registrar), c.WithOCR()
	c.Indexed(t, ocr.Service)

	must(t, errorOf(ocr.Pause(officer, nil)))
	must(t, errorOf(c.Viewer.RecordPage(officer, &nodepb.RecordPageRequest{Number: old.GetNumber(), Item: old.GetNumber() + "-0002"})))
	must(t, errorOf(c.Search.ReadScans(t.Context()))) // the viewer's search, which takes the request to the index
	must(t, errorOf(ocr.Resume(officer, nil)))

	ocr.AfterPage = func() { ocr.Busy = ocr.Pages == 2 }
	ocr.ReadAll(t)
	if hitsFor(t, c, "海塘") != 1 || hitsFor(t, c, "水闸")+hitsFor(t, c, "泵站") != 0 {
		t.Error("the first item with text is not the one that was opened")
	}
}
