package itemlist

import (
	"cmp"
	"strconv"

	"dengbei/registry/inspection/delivery"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/text/typed"
)

// defaults returns what a record says of all its items. The strictest of its labels counts.
func defaults(rec *intake.Record) delivery.Fields {
	all := (&delivery.Item{Metadata: rec.Metadata}).Fields()
	all.Opening = cmp.Or(rec.Opening, all.Opening)
	all.TradeSecret = all.TradeSecret || rec.Label() == intake.TradeSecret
	all.Restricted = all.Restricted || rec.Label() != intake.SecrecyPublic
	return all
}

// newItem returns an item with its own fields and metadata. Where those are silent, what the record says of all its items counts.
func newItem(own, all delivery.Fields, metadata []intake.Element) *item.Item {
	it := &item.Item{
		Title: own.Title, Code: cmp.Or(own.Code, all.Code), Author: cmp.Or(own.Author, all.Author), DocumentNumber: cmp.Or(own.Number, all.Number),
		Date: cmp.Or(own.Date, all.Date).String(), Year: cmp.Or(own.Year, all.Year), Fonds: cmp.Or(own.Fonds, all.Fonds),
		Volume: cmp.Or(own.Volume, all.Volume), Retention: retention(cmp.Or(own.Retention, all.Retention)), Opening: cmp.Or(own.Opening, all.Opening),
		TradeSecret: own.TradeSecret || all.TradeSecret, Restricted: own.Restricted || all.Restricted,
	}
	if own.Retention == typed.Ambiguous && all.Retention == typed.Permanent {
		it.Retention = item.Permanent
	}
	if own.Retention != typed.Permanent { // the record's term is the least for each item
		it.Retention = cmp.Or(own.EventTerm, all.EventTerm, it.Retention)
	}
	for _, e := range metadata {
		it.Metadata = append(it.Metadata, item.Element(e))
	}
	return it
}

func retention(term typed.Term) string {
	switch {
	case term == typed.Permanent:
		return item.Permanent
	case term > 0:
		return strconv.Itoa(int(term))
	}
	return term.String() // none, or 长期 and 短期 of the rules before 2006
}
