package correction

import (
	"context"
	"slices"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/store/storage"
	"dengbei/registry/item"
)

// A conversion is a record of its own, with a copy of its item's label and fonds. It would stay readable after the item is closed.

// narrowing is what the conversions of an item have to take over. An empty fonds stays as it is.
type narrowing struct {
	label item.Item
	fonds string
}

// narrowConversions corrects the conversions that hold content of a draft's narrowed items. It comes first, so that a crash leaves none open.
func (s *Service) narrowConversions(ctx context.Context, b Batch, d *draft) error {
	if len(d.narrowed) == 0 {
		return nil
	}
	sources, err := s.narrowedSources(ctx, d)
	if err != nil {
		return err
	}

	b.Changes, b.Refused = nil, nil
	for source, n := range sources {
		changes, err := s.conversionChanges(ctx, source, n)
		if err != nil {
			return err
		}
		b.Changes = append(b.Changes, changes...)
	}
	_, err = s.apply(ctx, b)
	return err
}

// narrowedSources returns the narrowed items, their new scans, and the items that share their files.
func (s *Service) narrowedSources(ctx context.Context, d *draft) (map[item.ID]narrowing, error) {
	sharing, err := s.c.Lists.Sharing(ctx, d.record)
	if err != nil {
		return nil, err
	}
	scans := map[int]itemlist.Renditions{}
	err = s.c.Lists.EachCurrent(ctx, d.record, func(c *itemlist.Current) error {
		if len(c.Renditions.Scans()) > 0 {
			scans[c.ID.Ordinal] = c.Renditions.Scans()
		}
		return c.Unlisted()
	})
	if err != nil {
		return nil, err
	}

	sources := map[item.ID]narrowing{}
	for _, r := range d.narrowed {
		add := func(id item.ID, own bool) {
			n := sources[id]
			n.label.TradeSecret, n.label.Restricted = n.label.TradeSecret || r.now.TradeSecret, n.label.Restricted || r.now.Restricted
			if own && r.now.Fonds != r.old.Fonds {
				n.fonds = r.now.Fonds
			}
			sources[id] = n
		}

		add(r.id, true)
		for _, scan := range scans[r.id.Ordinal] {
			add(scan.ID, true)
		}
		for _, ordinal := range sharing.Others(r.id.Ordinal) {
			add(item.ID{Record: r.id.Record, Ordinal: ordinal}, false)
		}
	}
	return sources, nil
}

func (s *Service) conversionChanges(ctx context.Context, source item.ID, n narrowing) (changes []Change, _ error) {
	rows, err := s.c.Records.ItemConversions(ctx, source)
	if err != nil {
		return nil, err
	}

	for _, row := range rows {
		rec, err := s.c.Ledger.State().RecordBySeq(row.Seq)
		if err != nil {
			return nil, err
		}
		if storage.NotDestroyed(rec) != nil {
			continue
		}

		err = s.c.Lists.Each(ctx, rec, func(id item.ID, it *item.Item) error {
			if s.c.Retrieval.Correctable(rec, id.Ordinal) {
				changes = append(changes, Change{id, n.metadataOf(it)})
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return changes, nil
}

func (n narrowing) metadataOf(it *item.Item) []item.Element {
	metadata := slices.Clone(it.Metadata)
	if n.fonds != "" {
		metadata = withElement(metadata, item.Element{Name: "全宗号", Value: n.fonds})
	}

	switch {
	case !hasStricterLabel(&n.label, it):
		return metadata
	case n.label.TradeSecret:
		return withElement(metadata, item.Element{Name: "密级", Value: "商业秘密"})
	}
	return withElement(metadata, item.Element{Name: "密级", Value: "内部"})
}
