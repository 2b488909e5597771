package search

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"dengbei/node/internal/holdings/itemindex"
)

const (
	// scanTurn is how long OCR stays with its items before it looks for newer ones.
	scanTurn = 5 * time.Minute
	// pagesPerReader keeps readers from sharing a short item while others wait: each reader opens all its files.
	pagesPerReader = 16
	// maxPreferred bounds the requests that have not reached the index.
	maxPreferred = 1024
)

// itemKey is an item by its record's position and its ordinal.
type itemKey struct {
	record  uint64
	ordinal int
}

// ReadFirst has OCR read an item before others, or with ordinal 0 all of a record. It never waits, so it may drop the request.
func (s *Service) ReadFirst(record uint64, ordinal int) {
	select {
	case s.preferred <- itemKey{record, ordinal}:
	default:
	}
}

// applyPreferred takes those requests to the index, and reports whether its queue has changed.
func (s *Service) applyPreferred(ctx context.Context) (changed bool, _ error) {
	for range len(s.preferred) {
		k := <-s.preferred
		moved, err := s.cfg.Index.ScanFirst(ctx, k.record, k.ordinal, time.Now())
		if err != nil {
			return changed, err
		}
		changed = changed || moved
	}
	return changed, nil
}

// scanRound is one turn of OCR. One goroutine starts readers, each of which goes through the files of one item.
type scanRound struct {
	*Service
	units    []string
	began    time.Time
	awaited  bool         // a person waits for it: see [Service.SearchNow]
	ending   atomic.Bool  // readers stop after their present page
	lastPage atomic.Int64 // when one was last read, as a duration since began
	ended    chan readerEnd

	// Only the starting goroutine uses these.
	items            map[itemKey]*scannedItem
	running, started int
}

type readerEnd struct {
	item itemKey
	last bool // of that item's readers
	err  error
}

// ReadScans keeps the workers of OCR busy for a turn, and returns how many readers it started. It stores each page, so it can stop after any.
func (s *Service) ReadScans(ctx context.Context) (int, error) {
	settings, err := s.scanSettings()
	if err != nil {
		return 0, err
	}
	r := &scanRound{Service: s, units: settings.Units, began: time.Now(), ended: make(chan readerEnd), items: map[itemKey]*scannedItem{}}

	failed := r.startReaders(ctx, settings)
	for tick := time.Tick(time.Second); r.running > 0; {
		select {
		case <-tick: // items may have come for idle workers
		case end := <-r.ended:
			r.running--
			if failed = errors.Join(failed, end.err); end.last {
				delete(r.items, end.item)
			}
		}

		if failed == nil && r.goesOn() {
			failed = r.startReaders(ctx, settings)
		} else {
			r.ending.Store(true)
		}
	}
	return r.started, failed
}

func (r *scanRound) goesOn() bool {
	if r.awaited {
		return time.Since(r.began) < searchNowTurn
	}

	now, err := r.scanSettings()
	if err != nil || now.stops() != "" || !slices.Equal(now.Units, r.units) || time.Since(r.began) > scanTurn || r.cfg.Busy() {
		r.ending.Store(true)
	}
	return !r.ending.Load()
}

// startReaders gives work to all idle workers: in the order of the queue, and at its end down to a page each.
func (r *scanRound) startReaders(ctx context.Context, settings scanSettings) error {
	next, err := r.queue(ctx, settings)

	for _, pages := range []int{pagesPerReader, 1} {
		for _, e := range next {
			key := itemKey{e.Record, e.Ordinal}
			it := r.items[key]
			if it == nil {
				it = new(scannedItem)
			}

			readers := max(1, e.Waiting/pages)
			if e.Preferred {
				readers = e.Waiting
			}
			for r.running < r.cfg.Readers && it.join(readers) {
				r.items[key] = it
				r.running++
				r.started++
				go func() {
					last, err := r.readItem(ctx, it, e)
					r.ended <- readerEnd{key, last, err}
				}()
			}
		}
	}
	return err
}

// queue returns the first items that wait for OCR, or else those that it should read again, or none if no reader is to start now.
func (r *scanRound) queue(ctx context.Context, settings scanSettings) ([]itemindex.Extraction, error) {
	if changed, err := r.applyPreferred(ctx); err != nil || changed && r.running > 0 {
		r.ending.Store(true) // the next turn begins with the preferred items
		return nil, err
	}
	if settings.stops() != "" {
		r.reading.Store(false)
		return nil, nil
	}
	if r.running == r.cfg.Readers {
		return nil, nil
	}

	next, err := r.cfg.Index.NextScanned(ctx, r.units, time.Now(), r.cfg.Readers)
	if err == nil && len(next) == 0 && r.cfg.Rereads {
		next, err = r.cfg.Index.NextReread(ctx, r.units, time.Now(), r.cfg.Readers)
	}
	r.reading.Store(len(next) > 0)
	if err != nil || len(next) == 0 || r.scansYield.to(r.cfg.Busy()) {
		return nil, err
	}
	if recovering, err := r.cfg.Repositories.Recovering(); err != nil || recovering {
		return nil, err
	}
	if behind, err := r.isCounting(ctx); err != nil || behind { // an item that is not indexed yet may have the same file, with its text
		return nil, err
	}
	return next, nil
}

// countPage measures the rate of all readers together.
func (r *scanRound) countPage() {
	now := time.Since(r.began)
	before := time.Duration(r.lastPage.Swap(int64(now)))
	r.scanPages.Add(1)
	r.scanMillis.Add((now - before).Milliseconds())
}

// isCounting reports whether items wait to be indexed, whose scanned pages are not known yet.
func (s *Service) isCounting(ctx context.Context) (bool, error) {
	uncounted, errPending := s.cfg.Index.Pending(ctx, time.Now(), 1)
	unlisted, errLists := s.cfg.Index.Waiting(ctx, time.Now(), 1)
	return len(uncounted)+len(unlisted) > 0, errors.Join(errPending, errLists)
}
