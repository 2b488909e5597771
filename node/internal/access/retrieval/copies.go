package retrieval

import (
	"context"
	"slices"
	"time"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/message"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

// Item returns an item of this centre whose description the caller may read.
func (s *Service) Item(ctx context.Context, id string) (*itemlist.Entry, error) {
	found, err := s.entries(ctx, id)
	if err != nil {
		return nil, err
	}
	return found[0], nil
}

// ReaderCopy returns what a copy of an item's pages says, if the caller may make one under a request now. It does not decide which
// pages the caller may see.
func (s *Service) ReaderCopy(ctx context.Context, request string, e *itemlist.Entry) (*nodepb.ReaderCopy, error) {
	caller := rpc.CallerOf(ctx).Subject
	usable, err := s.approved(ctx, caller, request)
	if err != nil {
		return nil, err
	}
	if !s.isStaff(caller) || len(usable) == 0 || !slices.Contains(usable[0].request.GetSelection().GetItems(), e.ID.String()) {
		return nil, message.New("use.no_copy", "item", e.ID.String()).Wrap(rpc.ErrDenied)
	}

	if err := s.stillOpened(ctx, usable[0], []*itemlist.Entry{e}); err != nil {
		return nil, err
	}
	return &nodepb.ReaderCopy{
		Archive: s.records.ArchiveName(), Recipient: usable[0].request.GetRecipient(), MadeAtMillis: time.Now().UnixMilli(),
	}, nil
}
