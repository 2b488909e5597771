package retrieval

import (
	"context"
	"slices"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/item"
)

func idOf(v registry.Version) string {
	return item.ID{Record: v.Record.GetNumber(), Ordinal: v.Ordinal}.String()
}

// addVersions names the other versions of an item in its view, and tells staff of its holds.
func (s *Service) addVersions(ctx context.Context, e *itemlist.Entry, v *nodepb.Item) error {
	lineage := s.ledger.State().Lineage()
	for _, earlier := range lineage.Earlier(e.Version()) {
		if earlier.Ordinal != 0 && earlier.Link.GetReplaces() {
			v.EarlierVersions = append(v.EarlierVersions, idOf(earlier))
		}
	}
	if later := lineage.Later(e.Version()); len(later) > 0 {
		v.ContinuedAs = idOf(later[len(later)-1])
	}

	if !s.isStaff(rpc.CallerOf(ctx).Subject) {
		return lineage.Err()
	}
	for _, h := range lineage.Holds(e.Version()) {
		if v.Held = v.Held || h.InForce(); h.InForce() && h.GetLifting() != nil {
			hidden, _ := s.keys.OpenHidden(h.GetLifting().GetSealed()) // it may be another centre's
			v.LiftingBy = hidden.Fields[ledger.EventBy]
		}
	}
	return lineage.Err()
}

// checkNotChanged refuses an item under a reader's request once a later version has other files or a stricter label. Its approver has not
// seen that, and the earlier files may be another person's.
func (s *Service) checkNotChanged(a *asked, c *itemlist.Current) error {
	if a.byUnit() {
		return nil
	}

	lineage := s.ledger.State().Lineage()
	for _, later := range lineage.Later(c.Version()) {
		isSince := later.Record.GetRegisteredAtMillis() > a.GetDecision().GetDecidedAtMillis() || a.approvedBefore(later.Record)
		if isSince && (!later.Link.GetSameFiles() || later.Link.GetTightened()) {
			return message.New("use.item_changed", "item", c.ID.String(), "later", idOf(later)).Wrap(rpc.ErrDenied)
		}
	}
	return lineage.Err()
}

// withEarlierVersions adds to the IDs of some items those under which they were asked for before.
func (s *Service) withEarlierVersions(ids []string) ([]string, error) {
	state := s.ledger.State()
	lineage, all := state.Lineage(), slices.Clone(ids)
	for _, text := range ids {
		id, err := item.ParseID(text)
		if err != nil {
			return nil, err
		}
		rec, err := state.RecordByNumber(id.Record)
		if err != nil {
			return nil, err
		}

		for _, earlier := range lineage.Earlier(registry.Version{Record: rec, Ordinal: id.Ordinal}) {
			if earlier.Link.GetReplaces() {
				all = append(all, idOf(earlier))
			}
		}
	}
	return all, lineage.Err()
}
