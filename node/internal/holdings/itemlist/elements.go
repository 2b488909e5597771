package itemlist

import (
	"cmp"
	"slices"
	"strconv"

	"dengbei/registry/inspection/delivery"
	"dengbei/registry/intake"
	"dengbei/registry/item"
)

// Elements returns an item's description so that it stands without its record: its metadata, and behind them an element for each field
// that it has from elsewhere, such as its record's label or its unit's fonds.
func Elements(it *item.Item) []item.Element {
	row := &delivery.Item{}
	for _, e := range it.Metadata {
		row.Metadata = append(row.Metadata, intake.Element(e))
	}
	own := newItem(row.Fields(), delivery.Fields{}, nil)
	own.Fonds = cmp.Or(own.Fonds, item.FondsInCode(own.Code, own.Year))
	if !slices.ContainsFunc(it.Metadata, func(e item.Element) bool { return e.Name == "题名" }) { // an import wants it under this name
		own.Title = ""
	}

	elements, stated := slices.Clone(it.Metadata), fieldElements(own)
	for i, e := range fieldElements(it) {
		if e.Value != "" && e != stated[i] {
			elements = append(elements, e)
		}
	}
	return elements
}

// fieldElements writes the fields of an item as a catalogue would, always in the same order.
func fieldElements(it *item.Item) []item.Element {
	var year, label string
	if it.Year != 0 {
		year = strconv.Itoa(it.Year)
	}
	if it.TradeSecret {
		label = "商业秘密"
	} else if it.Restricted {
		label = "内部"
	}

	term := it.Retention
	if _, err := strconv.Atoi(term); err == nil {
		term += "年"
	} else if term == item.Permanent {
		term = "永久"
	}
	opening := map[string]string{intake.OpeningOpen: "开放", intake.OpeningControlled: "控制"}[it.Opening]

	return []item.Element{
		{Name: "档号", Value: it.Code}, {Name: "题名", Value: it.Title}, {Name: "责任者", Value: it.Author}, {Name: "文件编号", Value: it.DocumentNumber},
		{Name: "日期", Value: it.Date}, {Name: "年度", Value: year}, {Name: "全宗号", Value: it.Fonds}, {Name: "案卷号", Value: it.Volume},
		{Name: "保管期限", Value: term}, {Name: "开放利用意见", Value: opening}, {Name: "密级", Value: label},
	}
}
