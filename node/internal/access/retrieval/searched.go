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
