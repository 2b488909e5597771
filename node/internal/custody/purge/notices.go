package purge

import (
	"fmt"
	"slices"
	"time"

	"dengbei/node/internal/custody/preservation"
	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
	"dengbei/registry"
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
