package retrieval

import (
	"context"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/registry"
)

// searchForReader has the scans of some items searched for secrecy marks before they go out under a request, which may be nil. With
// wholeFiles that includes the other items in their files. A unit does not wait for its own records, and neither does an officer who looks
// without a request.
func (s *Service) searchForReader(ctx context.Context, a *asked, wholeFiles bool, items ...*itemlist.Current) error {
	if a == nil || a.byUnit() {
		return nil
	}

	var wanted []registry.Version
	for _, c := range items {
		for _, part := range c.Renditions.Present() {
			wanted = append(wanted, part.Version())
			if !wholeFiles {
				continue
			}

			sharing, err := s.lists.Sharing(ctx, part.Record)
			if err != nil {
				return err
			}
			for _, other := range sharing.Others(part.ID.Ordinal) {
				wanted = append(wanted, registry.Version{Record: part.Record, Ordinal: other})
			}
		}
	}
	return s.search.SearchNow(ctx, wanted...)
}

// searchNamedImports does the same for the imported records that are restored for a reader by their numbers. No officer has looked through
// those. A drill gives nothing out, and the export of a unit, a fonds or all holdings never waits.
func (s *Service) searchNamedImports(ctx context.Context, g *grant, drill bool) error {
	isForReader := g.use != nil && !g.use.byUnit() && g.use.request.GetRecipient() != ""
	if !isForReader || drill || g.catalogue {
		return nil
	}

	for _, number := range g.use.request.GetSelection().GetNumbers() {
		rec, err := s.ledger.State().RecordByNumber(number)
		if err != nil || rec.GetImport() == nil || !s.search.Unsearched(ctx, rec.GetSeq(), 0) {
			continue
		}

		var items []*itemlist.Current
		collect := func(c *itemlist.Current) error { items = append(items, c); return nil }
		if s.lists.EachCurrent(ctx, rec, collect) != nil { // the restore then refuses the record, and says why
			continue
		}
		if err := s.searchForReader(ctx, g.use, false, items...); err != nil {
			return err
		}
	}
	return nil
}
