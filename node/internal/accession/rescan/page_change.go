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

// PageChange says what a scan does to one of its item's present files.
type PageChange struct {
	Mode     string // [itemlist.ScanReplacesPage] or [itemlist.ScanInsertsPage] with one file, or [itemlist.ScanRemovesPage] with none
	Position int    // in reading order, from 1
}

// pageModes has the mode of each action of a [nodepb.PageChange].
var pageModes = map[string]string{"replace": itemlist.ScanReplacesPage, "insert": itemlist.ScanInsertsPage, "remove": itemlist.ScanRemovesPage}

func (scan Scan) removesPage() bool {
	return scan.Page != nil && scan.Page.Mode == itemlist.ScanRemovesPage
}

func errPagesChanged(id item.ID) error {
	return refuse(message.New("scan.page_changed", "item", id.String()))
}

// withPageChange makes a scan the change of one page. given has the new file, if there is one.
func (s *Service) withPageChange(ctx context.Context, id item.ID, given Scan, change *nodepb.PageChange) (Scan, error) {
	given.Page = &PageChange{Mode: pageModes[change.GetAction()], Position: int(change.GetPosition())}
	wantsFiles := 1
	if given.removesPage() {
		wantsFiles = 0
	}
	if given.Page.Mode == "" || len(given.Files) != wantsFiles || given.Replaces {
		return Scan{}, message.New("scan.page_request").Wrap(rpc.ErrInvalid)
	}

	c, err := s.visibleItem(ctx, id)
	if err != nil {
		return Scan{}, err
	}
	isSeen := func(p itemlist.Page) bool {
		return p.Position == given.Page.Position && p.SHA256 == change.GetSeenSha256()
	}
	if change.GetSeenSha256() != "" && !slices.ContainsFunc(c.Renditions.Pages(), isSeen) {
		return Scan{}, errPagesChanged(id)
	}

	given.Follows = lastScanOf(c)
	return given, nil
}

// checkPageChange refuses a position that an item does not have, and an item whose files are not its pages.
func (s *Service) checkPageChange(ctx context.Context, c *itemlist.Current, change *PageChange) error {
	id, pages := c.ID.String(), len(c.Renditions.Pages())
	last := pages
	if change.Mode == itemlist.ScanInsertsPage {
		last++
	}
	switch {
	case c.Unread != nil:
		return c.Unread
	case change.Position < 1 || change.Position > last:
		return message.New("scan.page_position", "item", id, "n", strconv.Itoa(pages)).Wrap(rpc.ErrInvalid)
	case change.Mode == itemlist.ScanRemovesPage && pages == 1:
		return refuse(message.New("scan.page_last", "item", id))
	case c.Renditions[0].Replaced:
		return nil
	}

	sharing, err := s.c.Lists.Sharing(ctx, c.Record)
	if err != nil {
		return err
	}
	_, statesSharing := c.SharedPages()
	for _, f := range c.Item.Files {
		switch {
		case statesSharing, sharing[f.FullPath()] != nil:
			return refuse(message.New("scan.page_shared", "item", id))
		case f.Package: // its documents are no files of their own
			return refuse(message.New("scan.page_packaged", "item", id))
		}
	}
	return nil
}

// visibleItem returns an item if the caller may see its pages. She has to know which one she changes.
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
