package retrieval

import (
	"context"
	"errors"
	"slices"
	"sync"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// sharers decides for one caller how items with shared files go out. It reads what it needs of a record once, if at all.
type sharers struct {
	service  *Service
	record   uint64
	labels   func() *labels
	opened   func() (map[int]bool, error)
	replaced func() (map[int]error, error)
	stated   func() (map[int]itemlist.StatedPages, error)
}

func (s *sharers) turnTo(ctx context.Context, rec *registrypb.Record) {
	if s.labels != nil && s.record == rec.GetSeq() {
		return
	}
	s.record = rec.GetSeq()
	s.labels = sync.OnceValue(func() *labels { return s.service.readLabels(ctx, rec) })
	s.opened = sync.OnceValues(func() (map[int]bool, error) { return s.service.opened(ctx, rec) })
	s.replaced = sync.OnceValues(func() (map[int]error, error) { return s.service.replacedItems(ctx, rec) })
	s.stated = sync.OnceValues(func() (map[int]itemlist.StatedPages, error) { return s.service.lists.StatedPages(ctx, rec) })
}

// replacedItems returns by ordinal the refusal for each item whose registered pages a new scan has replaced, or may have.
func (s *Service) replacedItems(ctx context.Context, rec *registrypb.Record) (map[int]error, error) {
	why := map[int]error{}
	return why, s.lists.EachCurrent(ctx, rec, func(c *itemlist.Current) error {
		if c.Renditions[0].HasReplaced() {
			why[c.ID.Ordinal] = message.New("shared.replaced", "item", c.ID.String()).Wrap(ErrShared)
		} else if c.Unread != nil {
			why[c.ID.Ordinal] = c.Unread
		}
		return nil
	})
}

func noneNamed(item.ID) bool { return false }

// mayLeave refuses files of an item that it shares with one that is closed to the caller, is neither named nor opened nor destroyed, or
// has replaced pages in them.
func (s *sharers) mayLeave(ctx context.Context, e *itemlist.Entry, named func(item.ID) bool, files ...item.File) error {
	s.turnTo(ctx, e.Record)
	sharing, err := s.service.lists.Sharing(ctx, e.Record)
	if err != nil {
		return err
	}

	for _, f := range files {
		if slices.ContainsFunc(sharing[f.FullPath()], itemlist.Holder.IsReplacedElsewhere) {
			return message.New("shared.replaced_elsewhere", "item", e.ID.String()).Wrap(ErrShared)
		}
	}

	return sharing.MayLeave(e.ID, files, func(other item.ID, _ itemlist.Holder) error {
		if err := s.labels().checkItem(other.Ordinal); err != nil || isDestroyed(e.Record, other.Ordinal) {
			return err
		}

		replaced, err := s.replaced()
		if err != nil {
			return err
		}
		if why := replaced[other.Ordinal]; why != nil || named(other) {
			return why
		}

		opened, err := s.opened()
		if err == nil && !opened[other.Ordinal] {
			return errNotNamed(other)
		}
		return err
	})
}

// extent says how much of an item's files a reader gets. A higher one is stricter.
type extent int

const (
	wholeFiles     extent = iota
	checkedPages          // its pages are printed, and a shared file stays
	uncheckedPages        // the same, but they may be a neighbour's
)

func (x extent) mark(v *nodepb.Item) {
	v.PagesOnly, v.PagesUnchecked = x != wholeFiles, x == uncheckedPages
}

// extentOf refuses an item that has unknown pages in a file which may not leave.
func (s *sharers) extentOf(ctx context.Context, c *itemlist.Current, named func(item.ID) bool) (x extent, _ error) {
	if c.Renditions[0].Replaced { // a new scan shares nothing
		return x, nil
	}
	sharing, err := s.service.lists.Sharing(ctx, c.Record)
	if err != nil {
		return x, err
	}

	for _, f := range c.Item.Files {
		holders := sharing[f.FullPath()]
		if holders == nil {
			continue
		}
		why := s.mayLeave(ctx, c.Entry, named, f)
		if why == nil {
			continue
		}
		if !errors.Is(why, rpc.ErrDenied) || holders.Pages() == 0 {
			return x, why
		}

		stated, err := s.stated()
		if err != nil {
			return x, err
		}
		if x = max(x, checkedPages); !itemlist.RangesChecked(holders, stated) {
			x = uncheckedPages
		}
	}
	return x, nil
}
