package recipient

import (
	"cmp"
	"fmt"
	"strings"

	"dengbei/node/nodepb"
	"dengbei/registry/inspection/delivery"
	"dengbei/registry/intake"
)

// catalogueName is that of the one catalogue of a restore that has asked for it.
const catalogueName = "目录.csv"

// addRow takes an item's row, or more of its files.
func (r *Recipient) addRow(row *nodepb.RestoredRow) error {
	if r.layout != Files {
		return fmt.Errorf("%w: a catalogue in the layout %s", ErrNode, r.layout)
	}
	if n := len(r.rows); n == 0 || r.rows[n-1].Path != row.GetItem() {
		r.rows = append(r.rows, delivery.Item{Path: row.GetItem()})
	}

	it := &r.rows[len(r.rows)-1]
	for _, e := range row.GetElements() {
		it.Metadata = append(it.Metadata, intake.Element{Name: e.GetName(), Value: e.GetValue()})
	}
	for _, f := range row.GetFiles() {
		it.Files = append(it.Files, f.GetNumber()+"/"+strings.TrimPrefix(f.GetPath(), payload))
	}
	r.Items = len(r.rows)
	return nil
}

// catalogue names each file where it lies. A missing one stays in its row, so that no import takes the item for whole.
func (r *Recipient) catalogue() intake.TagFile {
	actual := map[string]string{}
	for _, x := range r.Renamed {
		actual[x.Registered] = x.Path
	}
	for _, it := range r.rows {
		for i, wanted := range it.Files {
			it.Files[i] = cmp.Or(actual[wanted], wanted)
		}
	}
	return intake.TagFile{Name: catalogueName, Content: delivery.WriteExported(r.rows)}
}
