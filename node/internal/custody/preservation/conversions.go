package preservation

import (
	"context"
	"errors"
	"slices"
	"time"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/store/storage"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// A conversion is kept at least as long as its item, and an item stays for some years after its conversion.

// convertedItems returns the items of a conversion's original, if their terms may be longer than those that it was registered with.
func (s *Service) convertedItems(ctx context.Context, rec *registrypb.Record) (keptItems, error) {
	o, err := s.lists.Original(rec)
	if err != nil || o.Record == nil || o.Scans || storage.NotDestroyed(o.Record) != nil {
		return nil, err
	}
	longer, err := s.mayBeKeptLonger(ctx, o.Record)
	if err != nil || !longer && !o.ByUnit {
		return nil, err
	}

	items, err := s.itemsOf(ctx, o.Record)
	if errors.Is(err, rpc.ErrLost) && !longer {
		return nil, nil
	}
	return items, err
}

// mayBeKeptLonger reports whether an appraisal, a correction or a volume has extended the term of a record or of one of its items.
func (s *Service) mayBeKeptLonger(ctx context.Context, rec *registrypb.Record) (bool, error) {
	extended, err := s.hasExtendedTerm(rec)
	if err != nil || extended || rec.GetKeepUntilMillis() != 0 || registry.ItemsKeptUntil(rec) != 0 {
		return true, err
	}
	return s.lists.HasInheritedTerms(ctx, rec)
}

// endFor returns the least end of the term of a conversion of one of the items. If nobody knows of which, each of them counts.
func (items keptItems) endFor(link *itemlist.Link) (end termEnd) {
	if len(items) > 0 && link.Ordinal != 0 && link.Ordinal <= len(items) {
		items = items[link.Ordinal-1 : link.Ordinal]
	}
	for _, x := range items {
		if !x.Accompanying && !x.destroyed && (x.end != unknownEnd || hasCorrectedTerm(x.Item)) {
			end = max(end, x.end)
		}
	}
	return end
}

// lastConvertedEnd returns the latest end among the items that a record was converted from, or 0.
func (s *Service) lastConvertedEnd(ctx context.Context, rec *registrypb.Record) (last termEnd, _ error) {
	originals, err := s.convertedItems(ctx, rec)
	if err != nil || len(originals) == 0 || storage.NotDestroyed(rec) != nil {
		return 0, err
	}

	err = s.lists.EachCurrent(ctx, rec, func(c *itemlist.Current) error {
		last = max(last, originals.endFor(c.Of))
		return nil
	})
	return last, err
}

// keptAsOriginals returns a test for the items that have to stay because of a recent conversion. If it is not known which these are, all stay.
func (s *Service) keptAsOriginals(ctx context.Context, rec *registrypb.Record) func(*keptItem) bool {
	if s.records.KeptAsOriginal(rec) == nil {
		return among(nil)
	}

	ordinals, err := s.recentlyConverted(ctx, rec)
	if err != nil || len(ordinals) == 0 || ordinals[0] == 0 {
		return func(*keptItem) bool { return true }
	}
	return among(ordinals)
}

// recentlyConverted returns ascending ordinals. 0 stands for a conversion that matches no item.
func (s *Service) recentlyConverted(ctx context.Context, rec *registrypb.Record) (ordinals []uint32, _ error) {
	if err := s.records.CatalogueCurrent(ctx); err != nil {
		return nil, err
	}

	conversions, err := s.records.ConversionRecords(ctx, rec)
	for _, conversion := range conversions {
		if time.Since(time.UnixMilli(conversion.GetRegisteredAtMillis())) > s.cfg.Current().KeepConverted {
			continue
		}

		o, unread := s.lists.Original(conversion)
		if o.ByUnit {
			unread = s.lists.EachCurrent(ctx, conversion, func(c *itemlist.Current) error {
				if !c.Item.Accompanying {
					ordinals = append(ordinals, uint32(c.Of.Ordinal))
				}
				return nil
			})
		} else {
			ordinals = append(ordinals, uint32(o.Ordinal(1)))
		}
		err = errors.Join(err, unread)
	}

	slices.Sort(ordinals)
	return ordinals, err
}

// isDueByItem reports whether a record that is due has to stay for a conversion or a hold, while some of its items need not.
func (s *Service) isDueByItem(ctx context.Context, seq uint64, horizon time.Time) bool {
	rec, err := s.ledger.State().RecordBySeq(seq)
	if err != nil {
		return false
	}
	isHeld := s.heldTest(rec)
	isOriginal := s.records.KeptAsOriginal(rec) != nil
	if !isOriginal && !isHeld() {
		return false
	}

	items, _ := s.itemsIfDue(ctx, rec, horizon) // without them the record is listed
	kept := s.keptAsOriginals(ctx, rec)
	return slices.ContainsFunc(items, func(x keptItem) bool {
		return x.hasContent() && !kept(&x) && (isOriginal || !isHeld(uint32(x.id.Ordinal)))
	})
}
