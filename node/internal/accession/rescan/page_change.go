package rescan

import (
	"context"
	"slices"
	"strconv"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/visibility"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/item"
)

// The actions of a [nodepb.PageChange].
const (
	replacePage = "replace"
	insertPage  = "insert"
	removePage  = "remove"
)

func errPagesChanged(id item.ID) error {
	return refuse(message.New("scan.page_changed", "item", id.String()))
}

// withPageChange returns a scan with all the pages that an item has after a change. given has the new file, if there is one.
func (s *Service) withPageChange(ctx context.Context, id item.ID, given Scan, change *nodepb.PageChange) (Scan, error) {
	action, position := change.GetAction(), int(change.GetPosition())
	wantsFiles, isKnown := map[string]int{replacePage: 1, insertPage: 1, removePage: 0}[action]
	if !isKnown || len(given.Files) != wantsFiles || given.Replaces {
		return Scan{}, message.New("scan.page_request").Wrap(rpc.ErrInvalid)
	}

	c, err := s.visibleItem(ctx, id)
	if err != nil {
		return Scan{}, err
	}
	pages := digestsOf(c.Renditions.Pages())

	last := len(pages)
	if action == insertPage {
		last++
	}
	if position < 1 || position > last {
		return Scan{}, message.New("scan.page_position", "item", id.String(), "n", strconv.Itoa(len(pages))).Wrap(rpc.ErrInvalid)
	}
	if seen := change.GetSeenSha256(); seen != "" && (position > len(pages) || pages[position-1] != seen) {
		return Scan{}, errPagesChanged(id)
	}

	switch action {
	case replacePage:
		pages[position-1] = given.Files[0].SHA256.Hex()
	case insertPage:
		pages = slices.Insert(pages, position-1, given.Files[0].SHA256.Hex())
	case removePage:
		pages = slices.Delete(pages, position-1, position)
	}
	if len(pages) == 0 {
		return Scan{}, refuse(message.New("scan.page_last", "item", id.String()))
	}

	given.Pages, given.Follows = pages, lastScanOf(c)
	return given, nil
}

// visibleItem returns an item if the caller may see its pages. The scan will show them to her and to the registrars.
func (s *Service) visibleItem(ctx context.Context, id item.ID) (*itemlist.Current, error) {
	state := s.c.Ledger.State()
	rec, err := state.RecordByNumber(id.Record)
	if err != nil {
		return nil, err
	}
	if err := s.checkRecord(rec, id.String()); err != nil {
		return nil, err
	}
	found, err := s.c.Lists.FindCurrent(ctx, rec, id.Ordinal)
	if err != nil {
		return nil, err
	}

	c, caller := found[0], visibility.CallerOf(ctx, state, visibility.Look)
	for _, part := range append([]*itemlist.Entry{c.Entry}, c.Renditions.Present()...) {
		if err := caller.Decide(visibility.Of(part.Record, part.ID.Ordinal, part.Item)).Require(visibility.Content); err != nil {
			return nil, err
		}
	}
	return c, c.Unread
}
