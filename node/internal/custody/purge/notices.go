package purge

import (
	"fmt"
	"slices"
	"time"

	"dengbei/node/internal/custody/preservation"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/store/storage"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// DueOfUnit tells a unit of its records that are blocked or were lately purged, and what it has to do with its own copies. It names
// numbers only: a title or the reason of a block may be classified.
func (s *Service) DueOfUnit(unit string, now time.Time) (items []*nodepb.DueItem, _ error) {
	state := s.c.Ledger.State()
	purges, err := state.Purges()
	for _, p := range purges {
		purgedAt := p.GetPurgedAtMillis()
		if p.GetUnblocking() != nil || purgedAt != 0 && !preservation.IsNews(purgedAt, now) {
			continue
		}
		rec, err := state.RecordBySeq(p.GetBlock().GetSeq())
		if err != nil {
			return nil, err
		}
		if !preservation.Concerns(unit, rec) {
			notices, err := s.noticesOfOthers(unit, p)
			if err != nil {
				return nil, err
			}
			items = append(items, notices...)
			continue
		}

		item, text := &nodepb.DueItem{Kind: "blocked", Subject: rec.GetNumber(), SinceMillis: p.GetBlockedAtMillis()}, message.New("due.own_blocked")
		if purgedAt != 0 {
			item.Kind, item.SinceMillis, text = "purged", purgedAt, message.New("due.own_purged")
		}
		items = append(items, call.Remind(item, s.withItems(text, rec, p)))
	}
	return items, err
}

// noticesOfOthers tells a unit that submissions of its own had a file of a purged record which is not its own. It still has that file. The
// notice names nothing of the record.
func (s *Service) noticesOfOthers(unit string, p *registrypb.Purge) ([]*nodepb.DueItem, error) {
	state := s.c.Ledger.State()
	if p.GetPurgedAtMillis() == 0 || state.CentreOf(p.GetBlock().GetAuthority()) != s.c.Node.Centre {
		return nil, nil
	}
	orders, err := state.PurgeOrders(p)
	if err != nil {
		return nil, err
	}
	lists, err := s.c.Leftovers.ListsOf(storage.NamingOrder(orders))

	var receipts []string
	for _, id := range lists.SentBy(unit) {
		receipts = append(receipts, intake.ReceiptNumber(id.Hex()))
	}
	if len(receipts) == 0 || err != nil {
		return nil, err
	}
	notice := &nodepb.DueItem{Kind: "same_file", Subject: unit, Count: uint32(len(receipts)), SinceMillis: p.GetPurgedAtMillis()}
	return []*nodepb.DueItem{call.Remind(notice, message.New("due.own_same_file", "submissions", preservation.Listed(receipts)))}, nil
}

// withItems adds to a notice which items are classified, and what has become of the others.
func (s *Service) withItems(text error, rec *registrypb.Record, p *registrypb.Purge) error {
	if !registry.KeepsWork(p) {
		return text
	}
	text = fmt.Errorf("%w; %w", text, message.New("due.own_classified", "items", preservation.Listed(idsOf(rec, p.GetClassified()))))

	var remainders []string
	for _, r := range s.c.Ledger.State().Lineage().Remainders(rec) {
		remainders = append(remainders, r.GetNumber())
	}
	if len(remainders) > 0 {
		text = fmt.Errorf("%w; %w", text, message.New("due.own_moved", "records", preservation.Listed(remainders)))
	}

	isClassified := func(ordinal uint32) bool { return slices.Contains(p.GetClassified(), ordinal) }
	if givenUp := slices.DeleteFunc(slices.Clone(p.GetGivenUp()), isClassified); len(givenUp) > 0 && p.GetPurgedAtMillis() != 0 {
		text = fmt.Errorf("%w; %w", text, message.New("due.own_given_up", "items", preservation.Listed(idsOf(rec, givenUp))))
	}
	return text
}
