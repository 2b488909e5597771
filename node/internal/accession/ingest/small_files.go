package ingest

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"

	"dengbei/registry/inspection/delivery"
	"dengbei/registry/inspection/reading"
	"dengbei/registry/inspection/structure"
	"dengbei/registry/intake"
)

// search is what need not be searched again in a submission.
type search struct {
	reading.Searched
	scanless [][]bool // by record and file: it holds nothing for OCR
}

// newSearch returns a search that knows of no file.
func newSearch(sub *intake.Submission) search {
	var s search
	for n := range sub.Records {
		s.Searched = append(s.Searched, new(delivery.Searched))
		s.scanless = append(s.scanless, make([]bool, len(sub.Records[n].Files)))
	}
	return s
}

// searchSmallFiles reads the small files that the gate has to open, several at a time, and notes those without secrecy levels and without
// scans. It decides nothing: a file with a finding or an error is read again by the check that reports it.
func searchSmallFiles(ctx context.Context, sub *intake.Submission, open func(int, string) (io.ReadCloser, error), ocr bool) search {
	s := newSearch(sub)
	for n := range sub.Records {
		files, columns := sub.Records[n].Files, delivery.Columns(sub.Records[n].Metadata)
		var taken atomic.Int64
		work := func() {
			var content bytes.Buffer
			for i := taken.Add(1) - 1; i < int64(len(files)) && ctx.Err() == nil; i = taken.Add(1) - 1 {
				if files[i].SizeBytes > intake.SmallFileBytes || !delivery.MayDescribe(files[i]) {
					continue
				}
				f, err := open(n, files[i].Path)
				if err != nil {
					continue
				}
				content.Reset()
				_, err = io.CopyN(&content, f, files[i].SizeBytes)
				if f.Close(); err != nil {
					continue
				}

				s.Searched[n].Search(ctx, files, int(i), content.Bytes(), columns)
				s.scanless[n][i] = ocr && isScanlessText(ctx, content.Bytes())
			}
		}

		var workers sync.WaitGroup
		for range min(runtime.GOMAXPROCS(0), maxInspectionWorkers, len(files)) {
			workers.Go(work)
		}
		workers.Wait()
	}
	return s
}

var errHasScan = errors.New("the file holds a scan")

// isScanlessText reports a text without pictures. Other files may have to be unpacked, for which the receipt does not wait.
func isScanlessText(ctx context.Context, content []byte) bool {
	if !strings.HasPrefix(http.DetectContentType(content), "text/") {
		return false
	}
	f := structure.File{Content: bytes.NewReader(content), Size: int64(len(content))}
	return structure.Scans(ctx, f, func(structure.Location, *io.SectionReader) error { return errHasScan }) == nil
}
