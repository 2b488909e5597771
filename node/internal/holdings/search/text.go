package search

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"dengbei/node/internal/holdings/itemindex"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/render"
	"dengbei/node/internal/store/payload"
	"dengbei/registry"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

const (
	textsAtOnce     = 256
	textBytesAtOnce = 2 << 20
	textTurn        = 3 * time.Second // each batch opens its record again
	// textAttempts is how often a file is given to the extractor before it counts as having no text. A busy machine can cause a timeout.
	textAttempts = 3
)

// textJob rests after each batch, which leaves the processors to registration and to people.
func (s *Service) textJob(ctx context.Context) (time.Duration, error) {
	began := time.Now()
	done, err := s.IndexText(ctx)
	if err != nil || done == 0 {
		return 0, err
	}
	return max(job.Now, min(time.Since(began)/2, 5*time.Second)), nil
}

// IndexText indexes the text of some items, and returns how many it looked at. It leaves scanned pages to [Service.ReadScans].
func (s *Service) IndexText(ctx context.Context) (int, error) {
	pending, err := s.cfg.Index.Pending(ctx, time.Now(), textsAtOnce)
	if err != nil || len(pending) == 0 {
		return 0, err
	}
	if recovering, err := s.cfg.Repositories.Recovering(); err != nil || recovering {
		return 0, err
	}
	large := isBacklog(pending)
	contended := large && s.busy()
	if s.textYield.to(contended) {
		return 0, nil
	}
	began, done, sizeBytes := time.Now(), 0, 0
	files := recordFiles{Service: s}
	defer files.close()
	for ; done < len(pending) && sizeBytes < textBytesAtOnce && time.Since(began) < textTurn; done++ {
		if large && !contended && s.busy() { // other work has just begun
			break
		}
		e := &pending[done]
		err = files.text(ctx, e)
		if ctx.Err() != nil {
			return 0, ctx.Err()
		}
		if err != nil {
			e.Failures++
			e.RetryAt = retryAt(e.Failures)
			files.warn(e, err)
		} else {
			e.Failures = 0 // OCR has attempts of its own
		}
		sizeBytes += len(e.Text)
	}
	return done, files.putText(ctx, pending[:done])
}

// Unsearched is [itemindex.Index.Unsearched]. What the index cannot tell counts as not searched.
func (s *Service) Unsearched(ctx context.Context, record uint64, ordinal int) bool {
	unsearched, err := s.cfg.Index.Unsearched(ctx, record, ordinal)
	return unsearched || err != nil
}

func isBacklog(pending []itemindex.Extraction) bool {
	files, sizeBytes := 0, int64(0)
	for _, e := range pending {
		for _, f := range e.Files {
			files, sizeBytes = files+1, sizeBytes+f.SizeBytes
		}
	}
	return files > fewFiles || sizeBytes > fewBytes
}

// recordFiles keeps the payload of one record open from item to item.
type recordFiles struct {
	*Service
	record  uint64
	opened  *registrypb.Record
	payload *itemlist.Payload
	err     error // of opening the record
	warned  bool
	cleared func() []fournature.Finding

	shared      bool  // a shared file was read
	changesSeen int64 // sharingChanges before the first
}

func (r *recordFiles) close() {
	if r.payload != nil {
		_ = r.payload.Close() // it was only read
	}
	r.payload, r.err = nil, nil
}

func (r *recordFiles) open(ctx context.Context, seq uint64) error {
	if r.record == seq && (r.payload != nil || r.err != nil) {
		return r.err
	}
	r.close()
	rec, err := r.cfg.Ledger.State().RecordBySeq(seq)
	if err == nil {
		r.payload, err = r.cfg.Lists.OpenPayload(ctx, rec)
	}
	r.record, r.opened, r.err = seq, rec, err
	r.cleared = sync.OnceValue(func() []fournature.Finding { return r.clearedBefore(ctx, rec) })
	return err
}

// warn logs the first failure of a batch.
func (r *recordFiles) warn(e *itemindex.Extraction, err error) {
	if r.knownAbsent(e.Record, err) {
		return
	}
	if !r.warned {
		r.cfg.Log.Warn("the text of an item is indexed later", "seq", e.Record, "item", e.Ordinal, "err", err)
	}
	r.warned = true
}

// text notes in e the text of an item's files and their scanned pages. Before that, it withholds the item for the marks on those pages.
//
// An error means that it is to be tried again: for ever if the repository or the render service cannot be reached, and a
// few times if the extractor fails for a reason that may pass. Any other file that fails has no text.
func (r *recordFiles) text(ctx context.Context, e *itemindex.Extraction) error {
	if err := r.open(ctx, e.Record); err != nil || registry.ItemDestroyedAt(r.opened, e.Ordinal) != 0 {
		return err
	}
	var all strings.Builder
	var scanned, waiting, unread, byTesseract int
	for i := range e.Files {
		text, errRead, err := r.extract(ctx, e, i)
		e.Partial = e.Partial || text.Partial || err != nil || all.Len() >= render.MaxTextBytes
		switch {
		case errRead != nil:
			return errRead
		case err != nil && !isFinal(err) && e.Failures+1 < textAttempts:
			return err
		case slices.Contains(e.ReplacedFiles, e.Files[i].FullPath()): // it is only searched for marks
		case err == nil && all.Len() < render.MaxTextBytes:
			all.WriteString(text.Text + "\n")
		}
		if err != nil { // whatever it shows was not searched
			text.Unread = max(text.Unread, 1)
		}
		scanned, waiting, unread = scanned+text.Scanned, waiting+text.Waiting, unread+text.Unread
		byTesseract += text.ByTesseract
	}
	if r.cfg.Recognise == nil {
		waiting = 0
	}
	e.Text, e.Scanned, e.Waiting, e.Unread, e.ByTesseract = all.String(), scanned, waiting, unread, byTesseract
	return nil
}

func isFinal(err error) bool {
	return errors.Is(err, render.ErrDamaged) || errors.Is(err, render.ErrEncrypted) || errors.Is(err, render.ErrUnsupported)
}

// extract returns the text of one of an item's files, with what OCR has read of it so far.
func (r *recordFiles) extract(ctx context.Context, e *itemindex.Extraction, file int) (text render.Extract, errRead, err error) {
	f := e.Files[file]
	part, errRead := r.partOf(ctx, e, f)
	if errRead != nil {
		return text, errRead, nil
	}

	var errFind, errAsk error
	errRead, err = r.read(f, func(content io.ReaderAt) (err error) {
		known := r.cfg.Pages.Pages(r.opened.GetNumber(), f.SHA256)
		text, err = r.cfg.Text(ctx, f.Path, content, f.SizeBytes, known, part)

		if here := len(known); text.Waiting > 0 {
			if known, errFind = r.findPages(ctx, e, f.SHA256, known); len(known) > here {
				text, err = r.cfg.Text(ctx, f.Path, content, f.SizeBytes, known, part)
			}
		}

		if text.Ranged || err != nil && part.Pages > 1 {
			known = within(known, part.Own)
		} else if len(part.Closed) > 0 {
			text.Text, text.Partial = "", true
		}
		if len(known) > 0 {
			e.Read, errAsk = append(e.Read, f.SHA256), r.ask(ctx, e, file, known...)
		}
		return err
	})
	return text, errors.Join(errRead, errFind, errAsk), err
}

// read gives a file to an extractor. It tells a failure to read the file from one of the extractor, which would take the former for damage.
func (r *recordFiles) read(f item.File, extractor func(io.ReaderAt) error) (errRead, err error) {
	content, errRead := r.payload.Open(f)
	if errors.Is(errRead, payload.ErrDamaged) { // it was submitted like that
		return nil, render.ErrDamaged
	}
	if errRead != nil {
		return errRead, nil
	}
	defer content.Close()
	watched := &watchedReader{ReaderAt: content}
	err = extractor(watched)
	if failed := watched.err.Load(); failed != nil {
		errRead = *failed
	} else if errors.Is(err, render.ErrUnavailable) {
		errRead, err = err, nil
	}
	return errRead, err
}

// watchedReader keeps the first error of its reads.
type watchedReader struct {
	io.ReaderAt
	err atomic.Pointer[error]
}

// ReadAt implements [io.ReaderAt].
func (w *watchedReader) ReadAt(b []byte, offset int64) (int, error) {
	n, err := w.ReaderAt.ReadAt(b, offset)
	if err != nil && !errors.Is(err, io.EOF) && offset >= 0 {
		w.err.CompareAndSwap(nil, &err)
	}
	return n, err
}
