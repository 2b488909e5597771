package ingest

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/render"
	"dengbei/node/internal/store/payload"
	"dengbei/node/status/message"
	"dengbei/registry/inspection/delivery"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/inspection/reading"
	"dengbei/registry/inspection/structure"
	"dengbei/registry/intake"
)

// OCR is [render.Renderer.ReadHeads].
type OCR func(ctx context.Context, name string, content io.ReaderAt, size int64, q render.HeadQuery) (render.Heads, error)

// ocrTurn is how long one submission uses OCR before others are inspected.
const ocrTurn = 20 * time.Second

var errTurnOver = errors.New("OCR continues after other submissions")

// scanKey names one call of OCR. The members of an archive can share a name, so they are counted.
type scanKey struct {
	Record int    `json:"record"`
	Path   string `json:"path"`
	Index  int    `json:"index"`
	Heads  bool   `json:"heads"` // false in a line of release 0.3, which read the first page alone
	render.HeadQuery
}

// scanResult is a line of a submission's OCR journal. It keeps no text but the marks.
type scanResult struct {
	scanKey
	Mark      string       `json:"mark,omitempty"` // of release 0.3
	Scanned   []pageResult `json:"scanned,omitempty"`
	Pages     int          `json:"pages"`
	TextPages int          `json:"text_pages,omitempty"`
	Next      int          `json:"next,omitempty"`
}

type pageResult struct {
	Page int    `json:"page"`
	Read bool   `json:"read"`
	Mark string `json:"mark,omitempty"`
}

// journalPath lies among the records, so that the journal is deleted with them.
func (d *Pipeline) journalPath(id digest.Digest) string {
	return filepath.Join(filepath.Dir(d.quarantine.RecordDir(id, 0)), "ocr.jsonl")
}

// scanReader is one turn at the scans of a submission. One goroutine goes through the files, and others wait for OCR.
type scanReader struct {
	*Pipeline
	id       digest.Digest
	journal  *os.File // not synced: what a power failure loses is read again
	began    time.Time
	every    bool // page is read
	searched search
	scans    []scan
	calls    errgroup.Group

	mu    sync.Mutex // guards the rest
	known map[scanKey]scanResult
	until time.Time
}

// scan is a file, or a document within it. first is the key of its first call; one that cannot be opened has no result.
type scan struct {
	first scanKey
	at    structure.Location
}

// scanFindings is what OCR has found in a submission.
type scanFindings struct {
	held     []fournature.HeldScan
	pages    fournature.ScanPages
	coverage scanCoverage

	noteUnsearched func(path string) // may be nil
}

func (d *Pipeline) usesOCR(sub *intake.Submission) bool {
	return d.OCR != nil && !recordinfo.IsOwnConversion(sub) && !recordinfo.IsRemainder(sub.Batch)
}

// readScans has OCR read the heads of each item's first two pages, or of all. After errTurnOver, a failure or a restart it continues from
// its journal.
func (d *Pipeline) readScans(ctx context.Context, id digest.Digest, sub *intake.Submission) (found scanFindings, _ error) {
	if !d.usesOCR(sub) {
		return found, nil
	}
	journal, err := os.OpenFile(d.journalPath(id), os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return found, err
	}
	defer journal.Close()
	r := scanReader{Pipeline: d, id: id, journal: journal, began: time.Now(), every: d.readsEveryPage(sub), searched: d.searches.take(id, sub)}
	defer d.searches.keep(id, r.searched)
	r.calls.SetLimit(render.HeadReaders())
	lines, err := io.ReadAll(journal)
	r.known = parseJournal(lines)
	for n := 0; n < len(sub.Records) && err == nil; n++ {
		err = r.record(ctx, n, &sub.Records[n])
	}
	if errCall := r.calls.Wait(); errCall != nil || err != nil {
		return found, cmp.Or(errCall, err)
	}
	found.coverage = scanCoverage{}
	for _, s := range r.scans {
		found.add(s, r.known)
	}
	return found, nil
}

// parseJournal leaves out the lines that are torn.
func parseJournal(lines []byte) map[scanKey]scanResult {
	known := map[scanKey]scanResult{}
	for line := range bytes.Lines(lines) {
		var result scanResult
		if json.Unmarshal(line, &result) == nil {
			known[result.scanKey] = result
		}
	}
	return known
}

// add counts the pages of a scan and holds those that an officer has to look at; a mark that runs on from page to page only once.
func (f *scanFindings) add(s scan, known map[scanKey]scanResult) {
	hold := func(page int, mark string) {
		f.held = append(f.held, fournature.HeldScan{Record: s.first.Record, Path: s.first.Path, Location: s.at, Page: page, Mark: mark})
	}
	before := known[scanKey{Record: s.first.Record, Path: s.first.Path, Index: s.first.Index}].Mark
	if before != "" {
		hold(1, before)
	}
	pages, seen := known[s.first].Pages, 0
	f.pages.Total += pages
	for key, more := s.first, true; more; {
		result, ok := known[key]
		if !ok {
			hold(0, "")
		}
		for _, p := range result.Scanned {
			if !p.Read || p.Mark != "" && p.Mark != before {
				hold(p.Page, p.Mark)
			}
			if before = p.Mark; p.Read {
				f.pages.Read++
			}
		}
		f.pages.Total -= result.TextPages
		seen += len(result.Scanned) + result.TextPages
		key.From, more = result.Next, result.Next > key.From
	}
	f.coverage.add(s.first.Record, s.first.Path, s.at, pages > 0 && seen >= pages) // OCR counts no pages in a format that it does not take
}

func (r *scanReader) files(ctx context.Context, record int) *payload.Files {
	return payload.Quarantined(ctx, func(path string) (payload.QuarantinedFile, error) { return r.quarantine.Open(r.id, record, path) }, r.cfg.Path())
}

func (r *scanReader) record(ctx context.Context, n int, record *intake.Record) error {
	tree := delivery.Tree{Files: record.Files, Open: func(path string) (io.ReadCloser, error) { return r.quarantine.Open(r.id, n, path) }}
	tree.Searched = r.searched.Searched[n]
	files := r.files(ctx, n)
	defer files.Close()
	later := sync.OnceValue(func() map[string]bool { return laterFiles(ctx, tree, record) })
	isLater := func(path string, at structure.Location) bool {
		if len(record.Files) == 1 && at.Attachment == "" { // the catalogue of a container names its members
			return later()[at.Member]
		}
		return at == structure.Location{} && later()[path]
	}
	for i, f := range record.Files {
		if r.searched.scanless[n][i] {
			continue
		}
		if err := r.file(ctx, files, scanKey{Record: n, Path: f.Path}, isLater); err != nil {
			return err
		}
	}
	return reading.Inside(ctx, tree, record.Form, func(f fournature.Inner) error {
		if !f.Encoded { // it was read with its archive
			return nil
		}
		return r.file(ctx, files, scanKey{Record: n, Path: f.Path}, func(string, structure.Location) bool { return false })
	})
}

func (r *scanReader) file(ctx context.Context, files *payload.Files, key scanKey, isLater func(string, structure.Location) bool) error {
	key.Heads, key.Every = true, r.every
	unread := scan{first: key}
	f, err := files.Open(key.Path)
	if err != nil { // the inspection says what is wrong with it
		r.scans = append(r.scans, unread)
		return ctx.Err()
	}
	defer f.Close()
	err = structure.Scans(ctx, structure.File{Content: f, Size: f.Size()}, func(at structure.Location, content *io.SectionReader) error {
		key.Index++
		key.Later = !key.Every && isLater(key.Path, at)
		r.scans = append(r.scans, scan{key, at})
		return r.start(ctx, scan{key, at}, content)
	})
	if errors.Is(err, structure.ErrMembersUnread) {
		r.scans = append(r.scans, unread)
		return nil
	}
	return err
}

// start has a scan read beside others. content does not outlast this call, so a large file is opened again, and a small one or a member is copied.
func (r *scanReader) start(ctx context.Context, s scan, content *io.SectionReader) error {
	const maxCopyBytes = 16 << 20
	key, due, err := r.due(s.first)
	if !due {
		return err
	}
	name := cmp.Or(s.at.Attachment, s.at.Member, key.Path)
	if s.at == (structure.Location{}) && content.Size() > intake.SmallFileBytes {
		r.calls.Go(func() error {
			files := r.files(ctx, key.Record)
			defer files.Close()
			f, err := files.Open(key.Path)
			if err != nil {
				return err
			}
			defer f.Close()
			return r.recognise(ctx, key, name, f.SectionReader)
		})
		return nil
	}
	if content.Size() <= maxCopyBytes {
		b := make([]byte, content.Size())
		if _, err := io.ReadFull(content, b); err == nil {
			r.calls.Go(func() error {
				return r.recognise(ctx, key, name, io.NewSectionReader(bytes.NewReader(b), 0, int64(len(b))))
			})
			return nil
		}
	}
	return r.recognise(ctx, key, name, content)
}

// due returns the next call that a scan needs, if it needs one and the turn is not over.
func (r *scanReader) due(key scanKey) (_ scanKey, due bool, _ error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for result, ok := r.known[key]; ok; result, ok = r.known[key] {
		if result.Next <= key.From {
			return key, false, nil
		}
		key.From = result.Next
	}
	switch now := time.Now(); {
	case r.until.IsZero(): // passing over what is done takes at most half of a turn
		r.until = now.Add(max(r.OCRTurn, now.Sub(r.began)))
	case r.OCRTurn == 0 || now.After(r.until):
		return key, false, errTurnOver
	}
	return key, true, nil
}

// recognise makes the calls that a scan needs, from key on.
func (r *scanReader) recognise(ctx context.Context, key scanKey, name string, content *io.SectionReader) (err error) {
	for due := true; due; key, due, err = r.due(key) {
		heads, err := r.OCR(ctx, name, content, content.Size(), key.HeadQuery)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if errors.Is(err, render.ErrUnavailable) { // a question about every file would hide the true ones
			return message.New("render.unavailable").Wrap(err)
		}
		if err != nil {
			heads = render.Heads{Pages: 1, Heads: []render.Head{{Failure: err.Error()}}}
		}
		result := scanResult{scanKey: key, Pages: heads.Pages, TextPages: heads.TextPages, Next: heads.Next}
		for _, h := range heads.Heads {
			if h.Failure != "" {
				r.log.Warn("OCR did not read a scan, so an officer has to look at it", "submission", r.id.Hex(), "err", h.Failure)
			}
			result.Scanned = append(result.Scanned, pageResult{h.Page, h.Failure == "", fournature.RecognisedMark(h.Text)})
		}
		line, err := json.Marshal(result)
		if err != nil {
			return err
		}
		if _, err := r.journal.Write(append([]byte("\n"), line...)); err != nil { // the line before may be torn
			return err
		}
		r.mu.Lock()
		r.known[key] = result
		r.mu.Unlock()
	}
	return err
}
