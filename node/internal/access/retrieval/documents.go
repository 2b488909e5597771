package retrieval

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

// Document is an item as it is read now, with its new scans.
type Document struct {
	Parts       []*itemlist.Entry  // the item and its scans, each with its present files
	Order       []itemlist.Page    // of their files, unless the parts simply follow each other
	ScanOmitted bool               // a new scan is closed to the caller or the reader, or cannot be read
	Copy        *nodepb.ReaderCopy // if one was asked for

	use      []byte           // ID of the copy's request
	opened   bool             // the copy's request is for opened items
	notWhole map[string]error // why the copy may not have all of a shared file, by its path
}

// Document returns that of the item which a request for a page names. [Service.Viewing] decides which of its pages the caller may see.
func (s *Service) Document(ctx context.Context, req *nodepb.RecordPageRequest) (*Document, error) {
	found, err := s.entries(ctx, req.GetItem())
	if err != nil {
		return nil, err
	}
	c, e, d := found[0], found[0].Entry, &Document{}

	var request *asked // under it, the pages are those that its reader gets
	if req.GetUse() != "" || req.GetCopy() {
		usable, err := s.approved(ctx, rpc.CallerOf(ctx).Subject, req.GetUse())
		if err != nil {
			return nil, err
		}
		request = cmp.Or(usable...)
	}
	if err := s.checkNotDestroyed(e.Version()); err != nil {
		return nil, err
	}
	if request != nil {
		if err := errors.Join(c.Unread, checkNotReplaced(c), s.checkNoScanEnded(request, c), s.checkNotChanged(request, c)); err != nil {
			return nil, err
		}
	}
	if req.GetCopy() {
		if d.Copy, err = s.readerCopy(ctx, request, c); err != nil {
			return nil, err
		}
		d.use, d.opened, d.notWhole = request.GetId(), request.isOpened(), map[string]error{}
		g, sharers := request.grant(), &sharers{service: s}
		for _, f := range e.Item.Files {
			d.notWhole[f.FullPath()] = sharers.mayLeave(ctx, e, g.names, f)
		}
	}

	if request != nil && !s.isOwnLook(ctx, req) {
		parts, err := s.partsUnder(ctx, request, c) // again below, since the search may withhold a scan
		if err != nil {
			return nil, err
		}
		if err := s.searchForReader(ctx, request, false, parts...); err != nil {
			return nil, err
		}
	}
	if d.Parts, err = s.partsUnder(ctx, request, c); err != nil {
		return nil, err
	}

	var closed error
	d.Parts = slices.DeleteFunc(d.Parts, func(part *itemlist.Entry) bool {
		if part.ID == e.ID { // the viewer decides page by page
			return false
		}
		_, closed = s.Viewing(ctx, part.Record, req.GetUse(), nodepb.ReadLevel_LOCAL).File(part.Item.Files[0].FullPath(), part.ID.Ordinal)
		return closed != nil
	})
	if len(d.Parts) == 0 {
		if closed != nil {
			return nil, closed
		}
		if err := s.mayHave(ctx, e); err != nil {
			return nil, err
		}
		return nil, errReplaced(e.ID)
	}
	if c.Renditions.IsRearranged() {
		d.Order = c.Renditions.Pages()
	}
	d.ScanOmitted = c.Unread != nil || len(d.Parts) < len(c.Renditions.Present())
	return d, nil
}

// readerCopy returns what a copy of an item's pages says, if the caller may make one under a usable request, which may be nil.
func (s *Service) readerCopy(ctx context.Context, a *asked, e *itemlist.Current) (*nodepb.ReaderCopy, error) {
	if !s.isStaff(rpc.CallerOf(ctx).Subject) || a == nil || !slices.Contains(a.request.GetSelection().GetItems(), e.ID.String()) {
		return nil, message.New("use.no_copy", "item", e.ID.String()).Wrap(rpc.ErrDenied)
	}
	if err := s.stillOpened(ctx, a, []*itemlist.Current{e}); err != nil {
		return nil, err
	}
	made := &nodepb.ReaderCopy{Archive: s.records.ArchiveName(), Recipient: a.request.GetRecipient(), MadeAtMillis: time.Now().UnixMilli()}
	now, err := s.lists.Now(ctx, e.Record, e.ID.Ordinal)
	if err != nil {
		return nil, err
	}
	if hasEnded(now.Standing) {
		made.Ended = now.Standing.Decisive().Event(e.ID.String())
	}

	// The code shows the item's present description to anybody, and an opening covers only the one that was reviewed.
	if a.isOpened() {
		if reviewed, err := s.reviewed(ctx, e.Entry); err != nil || !reviewed {
			return made, err
		}
	}
	made.Check = s.certificates.PaperCheck(e.Record, e.ID.String())
	return made, nil
}

// ForReader returns the check for a copy of a file. Staff see all of a shared file in the archive's custody, but a reader gets only what
// the request covers, and only known pages of a file that could not be downloaded.
func (d *Document) ForReader(v *ViewCheck, path string) *ViewCheck {
	if d.Copy == nil || v.holdersOf(path) == nil {
		return v
	}
	narrowed := *v
	narrowed.holding, narrowed.notWhole = v.holding && d.opened, d.notWhole[path]
	return &narrowed
}
