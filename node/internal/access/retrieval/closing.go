package retrieval

import (
	"context"
	"encoding/hex"
	"slices"

	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
	"dengbei/node/use"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// An approval is about an item as its approver saw it. When the item is closed, somebody has to approve again.

// EndApprovals withdraws, in the name of an officer, the approvals of the requests that name one of some items, its scans, its conversions
// or its record, and of readers' requests for a unit, fonds, case or everything that may cover it. A unit's own request for so much is only
// reported, since it may be restoring what it has lost. So is one whose withdrawal cannot be stored.
//
// The withdrawals go through the outbox, so they count at once and need no quorum. Call it before the closing is stored: a crash then
// leaves a closing that can be repeated, and never a closed item with an approval.
func (s *Service) EndApprovals(ctx context.Context, by string, items []item.ID) (*nodepb.UsesOfClosed, error) {
	closed := map[itemPlace]*registrypb.Record{}
	for _, id := range items {
		rec, ordinal, err := s.originalOf(id)
		if err != nil {
			return nil, err
		}
		lineage := s.ledger.State().Lineage()
		closed[itemPlace{rec.GetSeq(), ordinal}] = rec
		for _, v := range lineage.Earlier(registry.Version{Record: rec, Ordinal: ordinal}) {
			closed[itemPlace{v.Record.GetSeq(), v.Ordinal}] = v.Record
		}
		if err := lineage.Err(); err != nil {
			return nil, err
		}
	}

	approved, err := s.approvedByOfficers(ctx)
	if err != nil {
		return nil, err
	}

	uses := &nodepb.UsesOfClosed{}
	for _, a := range approved {
		id := hex.EncodeToString(a.GetId())
		isNamed := s.namesAny(a, closed)
		if !isNamed && !s.includesAny(ctx, a, closed) {
			continue
		}
		if !isNamed && a.byUnit() {
			uses.Remaining = append(uses.Remaining, id)
			continue
		}

		withdrawal := &registrypb.DecideUse{Id: a.GetId(), Centre: a.GetCentre(), DecidedBy: a.account(by)}
		fields := map[string]string{ledger.EventBy: by, ledger.EventNote: message.New("note.item_closed").Text, sealedWithdrawn: "yes"}
		if err := s.decideLocally(withdrawal, keyring.Hidden{Fields: fields}); err != nil {
			s.log.Warn("an approval for a closed item is not withdrawn", "use", id, "err", err)
			uses.Remaining = append(uses.Remaining, id)
			continue
		}
		uses.Ended = append(uses.Ended, id)
	}
	return uses, ctx.Err()
}

// itemPlace is an item by the position of its record.
type itemPlace struct {
	record  uint64
	ordinal int
}

// originalOf returns the item that an ID is a new scan or a conversion of, or else the item itself. The ordinal is 0 where the registry
// knows only the record. It reads no item list, which may be blocked or lost for now.
func (s *Service) originalOf(id item.ID) (_ *registrypb.Record, ordinal int, _ error) {
	rec, err := s.ledger.State().RecordByNumber(id.Record)
	if err != nil {
		return nil, 0, err
	}
	original, err := s.lists.Original(rec)
	if err != nil || original.Record == nil {
		return rec, id.Ordinal, err
	}
	part := original.For(id.Ordinal)
	return part.Record, part.Ordinal(id.Ordinal), nil
}

// approvedByOfficers returns the requests under which an officer's approval still gives something out. Those for opened items are not
// among them: they hold only while their items are opened.
func (s *Service) approvedByOfficers(ctx context.Context) (all []*asked, _ error) {
	now := s.ledger.Date().UnixMilli()
	var valid []*registrypb.Use
	err := s.eachUse(nil, false, func(u *registrypb.Use) bool {
		if registry.MayRestore(u, now) == nil {
			valid = append(valid, u)
		}
		return ctx.Err() == nil
	})
	if err != nil {
		return nil, err
	}

	for _, u := range valid {
		a, err := s.openUse(u)
		if err != nil || a.isOpened() || registry.MayRestore(a.Use, now) != nil { // one that cannot be read permits nothing
			continue
		}

		// The last restore of records can still be continued, but a download of items cannot.
		spent := u.GetRestores() >= u.GetDecision().GetRestores()
		if !spent || len(a.request.GetSelection().GetItems()) == 0 {
			all = append(all, a)
		}
	}
	return all, ctx.Err()
}

// namesAny reports whether a request names one of the closed items, or a record that has it.
func (s *Service) namesAny(a *asked, closed map[itemPlace]*registrypb.Record) bool {
	var named []item.ID
	for _, number := range a.request.GetSelection().GetNumbers() {
		named = append(named, item.ID{Record: number})
	}
	for _, text := range a.request.GetSelection().GetItems() {
		if id, err := item.ParseID(text); err == nil {
			named = append(named, id)
		}
	}

	return slices.ContainsFunc(named, func(id item.ID) bool {
		rec, ordinal, err := s.originalOf(id)
		if err != nil {
			return false // the request gives nothing of a record that cannot be found
		}
		for place := range closed {
			anyItem := ordinal == 0 || place.ordinal == 0
			if place.record == rec.GetSeq() && (anyItem || place.ordinal == ordinal) {
				return true
			}
		}
		return false
	})
}

// includesAny reports whether a request for a unit, a fonds, a case or everything may cover one of the closed items.
func (s *Service) includesAny(ctx context.Context, a *asked, closed map[itemPlace]*registrypb.Record) bool {
	selection := a.request.GetSelection()
	if len(use.Numbers(selection)) > 0 {
		return false
	}

	for _, rec := range closed {
		if selected, err := s.selects(ctx, selection, a.unit(), rec); selected || err != nil {
			return true
		}
	}
	return false
}
