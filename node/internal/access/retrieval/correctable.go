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
	return found[0].Entry, nil
}

// Correctable reports whether an item is in force and in this archive's custody, so that the archive answers for its description.
func (s *Service) Correctable(rec *registrypb.Record, ordinal int) bool {
	return registry.ItemInForce(rec, ordinal) && rec.GetSeries() == "" && rec.GetScanOf() == nil && s.inCustody(rec)
}

// dropUnreviewedText gives a reader whose request nobody has approved no correction that still waits for its opening review. A new scan is
// described by its item, so it goes as it was registered too.
func (s *Service) dropUnreviewedText(ctx context.Context, g *grant, items []*itemlist.Entry) error {
	if g.use == nil || !g.use.isOpened() {
		return nil
	}
	for i, e := range items {
		reviewed, err := s.reviewed(ctx, e)
		if err != nil {
			return err
		}
		if !reviewed || e.Record.GetScanOf() != nil {
			items[i] = e.WithoutCorrection()
			items[i].Item.Files = e.Item.Files // not the replaced ones
		}
		if !reviewed {
			blankCorrected(items[i].Item, e.Item)
		}
	}
	return nil
}

// blankCorrected takes from an item as it was registered the fields that are no longer true. They may be another person's.
func blankCorrected(registered, now *item.Item) {
	for field, present := range map[*string]string{
		&registered.Code: now.Code, &registered.Title: now.Title, &registered.Author: now.Author, &registered.DocumentNumber: now.DocumentNumber,
		&registered.Date: now.Date, &registered.Fonds: now.Fonds, &registered.Volume: now.Volume, &registered.Retention: now.Retention,
		&registered.Opening: now.Opening,
	} {
		if *field != present {
			*field = ""
		}
	}
	if registered.Year != now.Year {
		registered.Year = 0
	}
}
