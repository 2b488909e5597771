package search

import (
	"context"
	"errors"
	"io"
	"sync"
	"time"

	"dengbei/node/internal/holdings/itemindex"
	"dengbei/node/internal/render"
)

// scannedItem is what the readers of one item share. The last to leave indexes its text.
type scannedItem struct {
	mu       sync.Mutex // guards the rest
	readers  int
	closed   bool              // a reader has left, so a further one would find nothing to do
	complete bool              // a reader has reached the end, or failed
	err      error             // of its readers
	skipped  []<-chan struct{} // closed when a page that another reader had claimed is done
}

// join adds a reader, unless the item has so many.
func (it *scannedItem) join(most int) bool {
	it.mu.Lock()
	defer it.mu.Unlock()
	if it.closed || it.readers >= most {
		return false
	}
	it.readers++
	return true
}

// leave reports whether a reader was the last. That one needs the lock no more.
func (it *scannedItem) leave(r *scanReader) (last bool) {
	it.mu.Lock()
	defer it.mu.Unlock()
	it.closed, it.complete = true, it.complete || !r.stopped
	it.skipped = append(it.skipped, r.skipped...)
	if it.err == nil {
		it.err = r.err
	}
	it.readers--
	return it.readers == 0
}

// readItem reads the pages of an item that no other reader has claimed, from the file at which OCR was stopped.
func (round *scanRound) readItem(ctx context.Context, it *scannedItem, e itemindex.Extraction) (last bool, _ error) {
	files := &recordFiles{Service: round.Service}
	defer files.close()
	r := &scanReader{round: round, files: files, item: &e, err: files.open(ctx, e.Record)}
	for ; e.File < len(e.Files) && r.err == nil && !r.stopped; e.File++ {
		r.readFile(ctx)
	}

	if last = it.leave(r); !last || !it.complete || ctx.Err() != nil {
		return last, ctx.Err()
	}
	for _, done := range it.skipped { // another item may have the same file
		<-done
	}
	if e.Reread {
		return true, files.noteReread(ctx, e, it.err)
	}
	return true, files.indexScanned(ctx, e, it.err)
}

// noteReread ends the work on an item that was read again. After an error of the machine it is tried again, and keeps its text meanwhile.
func (r *recordFiles) noteReread(ctx context.Context, e itemindex.Extraction, err error) error {
	if e.Failures++; err != nil {
		e.RetryAt = retryAt(e.Failures)
	}
	if r.knownAbsent(e.Record, err) {
		err = nil
	}
	return errors.Join(err, r.cfg.Index.NoteReread(ctx, e))
}

// indexScanned stores the text of an item whose reading has ended with err.
func (r *recordFiles) indexScanned(ctx context.Context, e itemindex.Extraction, err error) error {
	if err == nil {
		err = r.text(ctx, &e)
	}

	if e.Failures++; err == nil && e.Failures >= textAttempts { // the rest stays unread
		e.Waiting = 0
	}
	e.RetryAt, e.Partial = retryAt(e.Failures), e.Partial || err != nil
	if e.Waiting == 0 {
		e.RetryAt = time.Time{}
	}

	if r.knownAbsent(e.Record, err) {
		err = nil
	}
	return errors.Join(err, r.putText(ctx, []itemindex.Extraction{e}))
}

// scanReader gives the files of an item to a worker, one after the other.
type scanReader struct {
	round *scanRound
	files *recordFiles
	item  *itemindex.Extraction

	stopped bool  // before the end, because the turn is over
	err     error // what is wrong with a file is none
	skipped []<-chan struct{}
}

func (r *scanReader) readFile(ctx context.Context) {
	files, f := r.files, r.item.Files[r.item.File]

	// In this order, each page that another reader stores is either known or claimed.
	claimant := r.round.claims.open(f.SHA256)
	defer claimant.close()
	known, errKnown := files.findPages(ctx, r.item, f.SHA256, files.cfg.Pages.Pages(files.opened.GetNumber(), f.SHA256))
	part, errPart := files.partOf(ctx, r.item, f)
	if r.err = errors.Join(errKnown, errPart); r.err != nil {
		return
	}

	pages := render.PageSink{
		Claim: func(scan render.Scan) bool { return files.stillKept(r.item)() && claimant.claim(scan) },
		Keep: func(scan render.Scan) bool {
			r.err = r.store(ctx, scan)
			claimant.release(r.err == nil && files.stillKept(r.item)())
			r.stopped = r.err == nil && !r.round.goesOn()
			return r.err == nil && !r.stopped
		},
	}
	errRead, failed := files.read(f, func(content io.ReaderAt) error {
		return files.cfg.Recognise(ctx, f.Path, content, f.SizeBytes, known, part, pages)
	})

	if isFinal(failed) || errors.Is(failed, render.ErrLimit) {
		failed = nil
	}
	r.err, r.skipped = errors.Join(r.err, errRead, failed), append(r.skipped, claimant.skipped...)
}

// store withholds the item for a mark on a page before it keeps the page.
func (r *scanReader) store(ctx context.Context, scan render.Scan) error {
	files, e := r.files, r.item
	r.round.countPage()

	if err := files.ask(ctx, e, e.File, scan); err != nil {
		return err
	}
	if err := files.cfg.Pages.Keep(files.opened.GetNumber(), e.Files[e.File].SHA256, scan, files.stillKept(e)); err != nil {
		return err
	}
	return files.cfg.Index.NoteScan(ctx, e)
}
