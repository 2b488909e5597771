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

// SearchNow has OCR read the pages of some items that still wait for it, whatever pause, hours or units officers have set. A mark withholds
// its item, so the caller checks for that afterwards. Without OCR it does nothing.
//
// The error matches [rpc.ErrState] if pages still wait. They are then first in the queue, and another call goes on where this one stopped.
// A page on which OCR has failed for good waits no longer: officers are told of it when they open its item.
func (s *Service) SearchNow(ctx context.Context, items ...registry.Version) error {
	if s.cfg.Recognise == nil {
		return nil
	}
	round := &scanRound{Service: s, began: time.Now(), awaited: true}
	limited, cancel := context.WithTimeout(ctx, searchNowLimit)
	defer cancel()

	for i, v := range items {
		done, err := round.searchItem(limited, v)
		if done {
			continue
		}

		for _, rest := range items[i:] {
			s.ReadFirst(rest.Record.GetSeq(), rest.Ordinal)
		}
		if err != nil && limited.Err() == nil {
			s.cfg.Log.Warn("the pages of a wanted item are not read", "seq", v.Record.GetSeq(), "item", v.Ordinal, "err", err)
		}
		id := item.ID{Record: v.Record.GetNumber(), Ordinal: v.Ordinal}
		return errors.Join(message.New("use.pages_wait", "item", id.String()).Wrap(rpc.ErrState), ctx.Err())
	}
	return nil
}

// searchItem reports whether no page of an item waits any longer.
func (r *scanRound) searchItem(ctx context.Context, v registry.Version) (done bool, _ error) {
	e, pending, err := r.pendingItem(ctx, v)
	if err != nil || !pending || !r.goesOn() {
		return err == nil && !pending, err
	}
	if e.Waiting == 0 { // its pages are not counted yet, and it may have no scans at all
		if err := r.countPages(ctx, &e); err != nil || e.Waiting == 0 {
			return err == nil, err
		}
	}
	r.ReadFirst(e.Record, e.Ordinal) // the job's readers then leave their workers, or help with this item

	it := &scannedItem{readers: 1}
	if _, err := r.readItem(ctx, it, e); err != nil || !it.complete {
		return false, err
	}
	if it.searched {
		return true, nil
	}
	_, pending, err = r.pendingItem(ctx, v) // this may have been its last attempt
	return err == nil && !pending, err
}

// countPages does for one item what [Service.IndexText] does.
func (s *Service) countPages(ctx context.Context, e *itemindex.Extraction) error {
	files := &recordFiles{Service: s}
	defer files.close()
	if err := files.text(ctx, e); err != nil {
		return err
	}

	e.Failures = 0 // OCR has attempts of its own
	return files.putText(ctx, []itemindex.Extraction{*e})
}

// pendingItem returns the work that is left on an item. An item whose list is not indexed has all of it left.
func (s *Service) pendingItem(ctx context.Context, v registry.Version) (e itemindex.Extraction, pending bool, _ error) {
	e, indexed, err := s.cfg.Index.PendingItem(ctx, v.Record.GetSeq(), v.Ordinal)
	if err != nil || indexed {
		return e, len(e.Files) > 0, err
	}

	found, err := s.cfg.Lists.FindCurrent(ctx, v.Record, v.Ordinal)
	if err != nil || len(found) == 0 {
		return e, false, err
	}
	e = itemindex.Extraction{Record: v.Record.GetSeq(), Ordinal: v.Ordinal, Files: found[0].Item.Files}
	return e, len(e.Files) > 0, nil
}
