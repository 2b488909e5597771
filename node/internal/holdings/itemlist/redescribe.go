package itemlist

import (
	"slices"

	"dengbei/registry/inspection/delivery"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// Described returns the fields of an item, without its metadata, files and corrections.
func Described(it *item.Item) *item.Item {
	out := *it
	out.Metadata, out.Files, out.Correction = nil, nil, nil
	return &out
}

// HasLostCorrection reports whether the last correction of an item is lost, so that officers have to describe it again.
func HasLostCorrection(it *item.Item) bool {
	revisions := it.Revisions()
	return len(revisions) > 0 && revisions[len(revisions)-1].Lost
}

// LastKnown returns the fields of an item without the precautions for lost corrections.
func LastKnown(it *item.Item) *item.Item {
	for _, r := range slices.Backward(it.Revisions()) {
		if !r.Lost {
			break
		}
		it = r.Before
	}
	return Described(it)
}

// Redescribe returns an item with other metadata, and without its corrections. Only the fields change that the two sets of metadata
// disagree about, since the others may come from the item's record or unit.
func Redescribe(rec *registrypb.Record, it *item.Item, metadata []item.Element) *item.Item {
	out, old, now := LastKnown(it), fieldsOf(rec, it.Metadata), fieldsOf(rec, metadata)
	out.Metadata, out.Files = metadata, it.Files

	follow(&out.Title, old.Title, now.Title)
	follow(&out.Code, old.Code, now.Code)
	follow(&out.Author, old.Author, now.Author)
	follow(&out.DocumentNumber, old.DocumentNumber, now.DocumentNumber)
	follow(&out.Date, old.Date, now.Date)
	follow(&out.Year, old.Year, now.Year)
	follow(&out.Fonds, old.Fonds, now.Fonds)
	follow(&out.Volume, old.Volume, now.Volume)
	follow(&out.Retention, old.Retention, now.Retention)
	follow(&out.Opening, old.Opening, now.Opening)
	follow(&out.TradeSecret, old.TradeSecret, now.TradeSecret)
	follow(&out.Restricted, old.Restricted, now.Restricted)
	return out
}

func follow[T comparable](field *T, old, now T) {
	if old != now {
		*field = now
	}
}

// Imported returns the item, without files, that an import makes of a row with some metadata.
func Imported(metadata []intake.Element) *item.Item {
	it := newItem((&delivery.Item{Metadata: metadata}).Fields(), delivery.Fields{}, metadata)
	it.Fonds = Origin{Imported: true}.fondsOf(it)
	return it
}

// fieldsOf returns what metadata say by themselves.
func fieldsOf(rec *registrypb.Record, metadata []item.Element) *item.Item {
	var described delivery.Item
	for _, e := range metadata {
		described.Metadata = append(described.Metadata, intake.Element(e))
	}
	it := newItem(described.Fields(), delivery.Fields{}, nil)
	it.Fonds = Origin{Imported: rec.GetImport() != nil}.fondsOf(it)
	return it
}
