package retrieval

import (
	"context"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// Entry returns an item of this centre whose description the caller may read.
func (s *Service) Entry(ctx context.Context, id item.ID) (*itemlist.Entry, error) {
	found, err := s.entries(ctx, id.String())
	if err != nil {
		return nil, err
	}
	return found[0], nil
}

// Correctable reports whether an item is in force and in this archive's custody, so that the archive answers for its description.
func (s *Service) Correctable(rec *registrypb.Record, ordinal int) bool {
	return registry.ItemInForce(rec, ordinal) && rec.GetSeries() == "" && rec.GetScanOf() == nil && s.inCustody(rec)
}
