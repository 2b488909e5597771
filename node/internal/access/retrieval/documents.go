package retrieval

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/message"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

// Document is an item as it is read now, with its new scans.
type Document struct {
	Parts       []*itemlist.Entry  // the item, or the scan that replaces it, and the scans that were added
	ScanOmitted bool               // a new scan is closed to the caller or the reader, or cannot be read
	Copy        *nodepb.ReaderCopy // if one was asked for

	opened bool // the copy's request is for opened items
}

// Document returns that of the item which a request for a page names. [Service.Viewing] decides which of its pages the caller may see.
func (s *Service) Document(ctx context.Context, req *nodepb.RecordPageRequest) (*Document, error) {
	found, err := s.entries(ctx, req.GetItem())
	if err != nil {
		return nil, err
	}
	e, d := found[0], &Document{}

	var request *asked // under it, the pages are those that its reader gets
	if req.GetUse() != "" || req.GetCopy() {
		usable, err := s.approved(ctx, rpc.CallerOf(ctx).Subject, req.GetUse())
		if err != nil {
			return nil, err
		}
		request = cmp.Or(usable...)
	}
	if req.GetCopy() {
		if d.Copy, err = s.readerCopy(ctx, request, e); err != nil {
			return nil, err
		}
		d.opened = request.isOpened()
	}

	all, err := s.lists.Scans(ctx, e.Record, e.ID.Ordinal)
	if errors.Is(err, rpc.ErrLost) || errors.Is(err, rpc.ErrNotPublished) {
		d.Parts, d.ScanOmitted = found, true
		return d, nil
	}
	shown, errCovered := s.scansUnder(ctx, request, e)
	shown = slices.DeleteFunc(shown, func(scan itemlist.Scan) bool {
		_, closed := s.Viewing(ctx, scan.Record, req.GetUse(), nodepb.ReadLevel_LOCAL).File(scan.Item.Files[0].FullPath(), scan.ID.Ordinal)
		return closed != nil
	})

	d.Parts = shown.Current(e)
	d.ScanOmitted = !slices.EqualFunc(d.Parts, all[e.ID.Ordinal].Current(e), func(a, b *itemlist.Entry) bool { return a.ID == b.ID })
	return d, errors.Join(err, errCovered)
}

// readerCopy returns what a copy of an item's pages says, if the caller may make one under a usable request, which may be nil.
func (s *Service) readerCopy(ctx context.Context, a *asked, e *itemlist.Entry) (*nodepb.ReaderCopy, error) {
	if !s.isStaff(rpc.CallerOf(ctx).Subject) || a == nil || !slices.Contains(a.request.GetSelection().GetItems(), e.ID.String()) {
		return nil, message.New("use.no_copy", "item", e.ID.String()).Wrap(rpc.ErrDenied)
	}
	if err := s.stillOpened(ctx, a, []*itemlist.Entry{e}); err != nil {
		return nil, err
	}
	return &nodepb.ReaderCopy{Archive: s.records.ArchiveName(), Recipient: a.request.GetRecipient(), MadeAtMillis: time.Now().UnixMilli()}, nil
}

// ForReader returns the check for a copy of a file. Staff see all of a shared file in the archive's custody, but a reader gets only what
// the request covers, unless all its items are opened.
func (d *Document) ForReader(v *ViewCheck, path string) *ViewCheck {
	if d.Copy == nil || d.opened || v.holdersOf(path) == nil {
		return v
	}
	narrowed := *v
	narrowed.holding = false
	return &narrowed
}
