package opening

import (
	"context"
	"maps"
	"slices"

	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/holdings/search"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// An opened item goes to any reader without a further look. So its opening holds only if the officers were warned of each reason why it
// may have another item's pages. Otherwise it is due for review again.

// dropUnchecked ends the opening of the items of unchecked volumes that were reviewed without the warning.
func (s *Service) dropUnchecked(ctx context.Context, rec *registrypb.Record, last map[int]*decision) error {
	isUnwarned := func(d *decision) bool { return d != nil && d.State == stateOpened && !d.PagesWarned }
	if !slices.ContainsFunc(slices.Collect(maps.Values(last)), isUnwarned) {
		return nil
	}

	volumes, err := s.c.Lists.UncheckedVolumes(ctx, rec)
	for _, ordinal := range slices.Concat(volumes...) {
		if isUnwarned(last[ordinal]) {
			delete(last, ordinal)
		}
	}
	return err
}

// dropScanEndedSince ends the opening of the items of which a new scan was cancelled or purged after their review.
func (s *Service) dropScanEndedSince(rec *registrypb.Record, last map[int]*decision) error {
	ended, err := recordinfo.EndedScans(s.c.Ledger.State(), rec)
	for ordinal, notice := range ended {
		if d := last[ordinal]; d != nil && d.State == stateOpened && d.ScansEnded < notice.GetSeq() {
			delete(last, ordinal)
		}
	}
	return err
}

// newestOf returns the position of the last of some notices, or 0.
func newestOf(notices map[int]*registrypb.Notice) (seq uint64) {
	for _, n := range notices {
		seq = max(seq, n.GetSeq())
	}
	return seq
}

// Values of [decision.Unread]. They are stored: add, never rename.
const (
	unreadNone     = "none"
	unreadReleased = "released" // the review has named unread pages, so the opening is their release
)

// searchScans has the pages of some items searched for secrecy marks before they are opened. An item with a mark is then no longer listed.
func (s *Service) searchScans(ctx context.Context, ids []string) error {
	found, err := s.find(ctx, &nodepb.ListOpeningsRequest{Ids: ids})
	if err != nil {
		return err
	}

	var items []registry.Version
	for _, e := range found {
		items = append(items, registry.Version{Record: e.record, Ordinal: e.id.Ordinal})
	}
	unread, err := s.c.Search.SearchNow(ctx, items...)

	for _, v := range unread {
		if known, _ := s.c.Index.Item(ctx, v.Record.GetSeq(), v.Ordinal); known.UnreadPages == 0 { // no review can name them yet
			return search.PagesWait(v)
		}
	}
	return err
}

// unreadAfter returns what a decision says of the unread pages of an item, all of which its officers were told of.
func unreadAfter(state string, now *nodepb.ReviewedItem) string {
	switch {
	case state != stateOpened:
		return ""
	case now.GetUnreadPages() > 0:
		return unreadReleased
	}
	return unreadNone
}

// Released returns the ordinals of a record's opened items whose opening has released their unread pages.
//
// An opening of release 0.6 does not say what its review has named. Without OCR that was every scan, so there it counts.
func (s *Service) Released(ctx context.Context, rec *registrypb.Record) (map[int]bool, error) {
	last, err := s.decisionsInForce(ctx, rec)

	released := map[int]bool{}
	for ordinal, d := range last {
		namedAllScans := d.Unread == "" && !s.c.Search.HasOCR()
		released[ordinal] = d.State == stateOpened && (d.Unread == unreadReleased || namedAllScans)
	}
	return released, err
}
