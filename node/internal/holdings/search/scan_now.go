package search

import (
	"context"
	"errors"
	"time"

	"dengbei/node/internal/holdings/itemindex"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/item"
)

// A person waits while [Service.SearchNow] reads. It begins no page after the first of these times, and gives up its page after the second.
const (
	searchNowTurn  = 15 * time.Second
	searchNowLimit = 45 * time.Second
)

// pagesState is how far the pages of an item are searched for marks.
type pagesState int

const (
	pagesWait pagesState = iota
	pagesRead
	pagesUnread // some stay so, and only a person can look at them
)

// finalState is that of an item which OCR has finished with.
func finalState(unread int) pagesState {
	if unread > 0 {
		return pagesUnread
	}
	return pagesRead
}

// HasOCR reports whether scanned pages are read at all.
func (s *Service) HasOCR() bool { return s.cfg.Recognise != nil }

// UnreadItems is [itemindex.Index.UnreadItems]. Unlike [Service.SearchNow] it reads nothing, so it may not know of all.
func (s *Service) UnreadItems(ctx context.Context, record uint64, ordinal int) ([]int, error) {
	return s.cfg.Index.UnreadItems(ctx, record, ordinal)
}

// SearchNow has OCR read the pages of some items that still wait for it, whatever pause, hours or units officers have set. A mark withholds
// its item, so the caller checks for that afterwards. It returns the items with a page that stays unread: it is illegible or cannot be
// drawn, OCR has failed on it for good, or there is no OCR.
//
// The error matches [rpc.ErrState] if pages still wait. They are then first in the queue, and another call goes on where this one stopped.
func (s *Service) SearchNow(ctx context.Context, items ...registry.Version) (unread []registry.Version, _ error) {
	round := &scanRound{Service: s, began: time.Now(), awaited: true}
	limited, cancel := context.WithTimeout(ctx, searchNowLimit)
	defer cancel()

	for i, v := range items {
		state, err := round.searchItem(limited, v)
		if err == nil && state == pagesUnread {
			unread = append(unread, v)
		}
		if err == nil && state != pagesWait {
			continue
		}

		for _, rest := range items[i:] {
			s.ReadFirst(rest.Record.GetSeq(), rest.Ordinal)
		}
		if err != nil && limited.Err() == nil {
			s.cfg.Log.Warn("the pages of a wanted item are not read", "seq", v.Record.GetSeq(), "item", v.Ordinal, "err", err)
		}
		return nil, errors.Join(PagesWait(v), ctx.Err())
	}
	return unread, nil
}

// PagesWait returns the error that asks a person to try again when an item's pages are searched.
func PagesWait(v registry.Version) error {
	id := item.ID{Record: v.Record.GetNumber(), Ordinal: v.Ordinal}
	return message.New("use.pages_wait", "item", id.String()).Wrap(rpc.ErrState)
}

// searchItem reads what is left of an item. The state counts only without an error.
func (r *scanRound) searchItem(ctx context.Context, v registry.Version) (pagesState, error) {
	e, indexed, errIndex := r.cfg.Index.PendingItem(ctx, v.Record.GetSeq(), v.Ordinal)
	if errIndex != nil || !indexed {
		return r.searchUnindexed(ctx, v, errIndex)
	}

	if len(e.Files) > 0 && r.goesOn() {
		if err := r.readPending(ctx, e); err != nil {
			return pagesWait, err
		}

		var err error
		if e, indexed, err = r.cfg.Index.PendingItem(ctx, v.Record.GetSeq(), v.Ordinal); err != nil || !indexed {
			return pagesWait, err
		}
	}
	if e.Waiting > 0 && !r.HasOCR() { // nothing will read them
		return pagesUnread, nil
	}
	if len(e.Files) > 0 {
		return pagesWait, nil
	}

	unread, err := r.UnreadItems(ctx, v.Record.GetSeq(), v.Ordinal)
	return finalState(len(unread)), err
}

// readPending does for one item what [Service.IndexText] and [Service.ReadScans] do.
func (r *scanRound) readPending(ctx context.Context, e itemindex.Extraction) error {
	if e.Waiting == 0 { // its pages are not counted yet, and it may have no scans at all
		files := &recordFiles{Service: r.Service}
		defer files.close()
		if err := files.text(ctx, &e); err != nil {
			return err
		}

		e.Failures = 0 // OCR has attempts of its own
		if err := files.putText(ctx, []itemindex.Extraction{e}); err != nil || e.Waiting == 0 {
			return err
		}
	}
	if !r.HasOCR() {
		return nil
	}

	r.ReadFirst(e.Record, e.Ordinal) // the job's readers then leave their workers, or help with this item
	_, err := r.readItem(ctx, &scannedItem{readers: 1}, e)
	return err
}

// searchUnindexed is [scanRound.searchItem] for an item that the index lacks, so that no attempts are counted and the first is the last.
// errIndex says why the index could not even keep a mark. Only an item that OCR has no part in does without it.
func (r *scanRound) searchUnindexed(ctx context.Context, v registry.Version, errIndex error) (pagesState, error) {
	found, err := r.cfg.Lists.FindCurrent(ctx, v.Record, v.Ordinal)
	if err != nil || len(found) == 0 || len(found[0].Item.Files) == 0 {
		return pagesRead, err
	}
	if !r.goesOn() {
		return pagesWait, nil
	}

	files := &recordFiles{Service: r.Service}
	defer files.close()
	e := itemindex.Extraction{Record: v.Record.GetSeq(), Ordinal: v.Ordinal, Files: found[0].Item.Files, Failures: textAttempts}
	if err := files.text(ctx, &e); err != nil {
		return pagesWait, err
	}
	if needsIndex := e.Waiting > 0 || len(e.Read) > 0; needsIndex && errIndex != nil {
		return pagesWait, errIndex
	}
	if e.Waiting == 0 {
		return finalState(e.Unread), nil
	}

	it := &scannedItem{readers: 1}
	if _, err := r.readItem(ctx, it, e); err != nil || !it.complete {
		return pagesWait, err
	}
	err = files.text(ctx, &e)
	return finalState(e.Unread), err
}
