package retrieval

import (
	"context"
	"slices"
	"strings"

	"dengbei/node/identity"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/store/storage"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// A page reaches a reader only if OCR has searched it for secrecy marks, or an officer has released it. This file has the check for each
// way that leads there. A mark that is found withholds its item, so each caller checks for that afterwards.

// isForReader reports whether pages go to a reader under a request, which may be nil. A unit does not wait for its own records, whoever has
// asked for them, and neither does an officer who looks without a request.
func isForReader(ctx context.Context, a *asked) bool {
	return a != nil && !a.byUnit() && !rpc.CallerOf(ctx).Subject.Has(identity.Registrant)
}

// isOwnLook reports whether an officer looks at pages under a request in order to release them.
func (s *Service) isOwnLook(ctx context.Context, req *nodepb.RecordPageRequest) bool {
	caller := rpc.CallerOf(ctx)
	return req.GetToRelease() && !req.GetCopy() && s.isStaff(caller.Subject) && caller.Limits.None()
}

// isExport reports a request for a unit, a fonds or all holdings.
func (a *asked) isExport() bool {
	selection := a.request.GetSelection()
	return len(selection.GetItems())+len(selection.GetNumbers()) == 0 && selection.GetCase() == ""
}

// searchForReader checks some items and scans that are about to go out. With wholeFiles that includes the other items in their files.
func (s *Service) searchForReader(ctx context.Context, a *asked, wholeFiles bool, parts ...*itemlist.Entry) error {
	if !isForReader(ctx, a) {
		return nil
	}

	var wanted []registry.Version
	seen := map[itemPlace]bool{}
	for _, part := range parts {
		ordinals := []int{part.ID.Ordinal}
		if wholeFiles {
			sharing, err := s.lists.Sharing(ctx, part.Record)
			if err != nil {
				return err
			}
			ordinals = append(ordinals, sharing.Others(part.ID.Ordinal)...)
		}

		for _, ordinal := range ordinals {
			if place := (itemPlace{part.Record.GetSeq(), ordinal}); !seen[place] {
				seen[place], wanted = true, append(wanted, registry.Version{Record: part.Record, Ordinal: ordinal})
			}
		}
	}

	found, err := s.search.SearchNow(ctx, wanted...)
	if err != nil {
		return err
	}
	var unread []unreadPages
	for _, v := range found {
		unread = append(unread, unreadItem(v))
	}
	return s.checkReleased(ctx, a, unread)
}

// SearchFile checks the items of a file that is shown by its path under a reader's request, and reports whether it is such a view.
func (s *Service) SearchFile(ctx context.Context, rec *registrypb.Record, req *nodepb.RecordPageRequest) (forReader bool, _ error) {
	if req.GetUse() == "" || s.isOwnLook(ctx, req) {
		return false, nil
	}
	usable, err := s.approved(ctx, rpc.CallerOf(ctx).Subject, req.GetUse())
	if err != nil || len(usable) == 0 || !isForReader(ctx, usable[0]) {
		return false, err
	}

	hasPage := func(f item.File) bool { return strings.HasPrefix(req.GetPath()+"/", f.FullPath()+"/") }
	var holders []*itemlist.Entry
	err = s.lists.EachCurrent(ctx, rec, func(c *itemlist.Current) error {
		if slices.ContainsFunc(c.Item.Files, hasPage) {
			holders = append(holders, c.Entry)
		}
		return nil
	})
	if itemlist.IsMissing(err) {
		return true, s.checkReleased(ctx, usable[0], []unreadPages{unlistedRecord(rec)})
	}
	if err != nil {
		return true, err
	}

	if own := slices.IndexFunc(holders, func(e *itemlist.Entry) bool { return e.ID.String() == req.GetItem() }); own >= 0 {
		holders = holders[own : own+1] // only its pages of a shared file are shown
	}
	return true, s.searchForReader(ctx, usable[0], false, holders...)
}

// searchRestored checks the records that are restored for a reader by their numbers or their case. A drill gives nothing out, and an export
// never waits.
func (s *Service) searchRestored(ctx context.Context, g *grant, drill bool) error {
	if !isForReader(ctx, g.use) || drill || g.use.isExport() {
		return nil
	}
	selected, err := s.selected(ctx, *g, s.ledger.State().Size())
	if err != nil {
		return err
	}

	var wanted []registry.Version
	var unread []unreadPages
	for _, seq := range selected.records {
		rec, err := s.ledger.State().RecordBySeq(seq)
		if err != nil {
			return err
		}

		items, err := s.restoredItems(ctx, g, rec)
		if itemlist.IsMissing(err) {
			unread = append(unread, unlistedRecord(rec))
		} else if err == nil { // otherwise the restore refuses the record, and says why
			wanted = append(wanted, items...)
		}
	}

	found, err := s.search.SearchNow(ctx, wanted...)
	if err != nil {
		return err
	}
	for _, v := range found {
		if len(unread) == 0 || unread[len(unread)-1].name != v.Record.GetNumber() {
			unread = append(unread, unreadRecord(v.Record))
		}
		last := &unread[len(unread)-1]
		last.ordinals = append(last.ordinals, v.Ordinal)
	}

	s.heldUp.forget(g.use.GetId()) // a list that was missing may be there now
	return s.checkReleased(ctx, g.use, unread)
}

// restoredItems returns the items of a record of which a restore gives out a file.
func (s *Service) restoredItems(ctx context.Context, g *grant, rec *registrypb.Record) (items []registry.Version, _ error) {
	if err := storage.NotDestroyed(rec); err != nil {
		return nil, err
	}

	err := s.lists.EachCurrent(ctx, rec, func(c *itemlist.Current) error {
		leavesOut := func(selection *nodepb.Selection) bool { return !wantsSomeFile(selection, c.Item) }
		if !c.Destroyed() && !slices.ContainsFunc(g.selections, leavesOut) {
			items = append(items, c.Version())
		}
		return nil
	})
	return items, err
}

// checkReleased refuses unread pages that nobody has released, and makes them a task.
func (s *Service) checkReleased(ctx context.Context, a *asked, unread []unreadPages) error {
	unread, err := s.unreleased(ctx, a, unread)
	if err != nil || len(unread) == 0 {
		return err
	}

	s.heldUp.add(a.GetId(), unread)
	return message.New("use.pages_unread", "item", unread[0].name).Wrap(rpc.ErrState)
}
