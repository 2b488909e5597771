package itemlist

import (
	"cmp"

	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// Origin decides the fonds of items that name none.
type Origin struct {
	UnitFonds string
	Imported  bool // the fonds in an item's code comes first, as in the plan of its import
}

func (o Origin) fondsOf(it *item.Item) string {
	if o.Imported {
		return cmp.Or(it.Fonds, item.FondsInCode(it.Code, it.Year), o.UnitFonds)
	}
	return cmp.Or(it.Fonds, o.UnitFonds)
}

// parse reads a line of a record's list. Release 0.4 listed imported items without the fonds in their codes.
func parse(rec *registrypb.Record, line []byte) (*item.Item, error) {
	it, err := item.Parse(line)
	if err == nil {
		it.Fonds = Origin{Imported: rec.GetImport() != nil}.fondsOf(it)
	}
	return it, err
}
