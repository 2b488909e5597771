//go:build e2e

package compat

import (
	"cmp"
	"context"
	"fmt"

	"dengbei/node/nodepb"
)

// listedItem is an item of an input.
type listedItem struct {
	id      string
	subject subject
	record  registeredInput
}

// listItems notes the fields of the records' items, once these can be proven.
func (o *observer) listItems(records []registeredInput) (all []listedItem) {
	for _, r := range records {
		for _, hit := range o.awaitItems(r) {
			item, err := o.centre.Registrar.Items.Show(o.t.Context(), &nodepb.ShowItemRequest{Id: hit.GetItem().GetId()})
			check(o.t, err)

			s := r.subject("item " + cmp.Or(r.label(item.GetCode()), item.GetTitle()))
			o.noteFields(s, item)
			all = append(all, listedItem{item.GetId(), s, r})
		}
	}

	return all
}

func (o *observer) awaitItems(r registeredInput) (hits []*nodepb.ItemHit) {
	o.until("the items of "+r.name, func(ctx context.Context) error {
		if _, err := o.centre.Registrar.Items.Proof(ctx, &nodepb.ShowItemRequest{Id: r.number + "-0001"}); err != nil {
			return err
		}

		list, err := o.centre.Registrar.ItemSearch.List(ctx, &nodepb.ListItemsRequest{Record: r.number, Limit: 1000})
		if hits = list.GetHits(); err == nil && (len(hits) == 0 || list.GetCoverage().GetIncomplete()) {
			err = fmt.Errorf("%d are indexed", len(hits))
		}
		return err
	})

	return hits
}

func (o *observer) noteFields(s subject, item *nodepb.Item) {
	o.note(s, "code", item.GetCode())
	o.note(s, "title", item.GetTitle())
	o.note(s, "author", item.GetAuthor())
	o.note(s, "document number", item.GetDocumentNumber())
	o.note(s, "date", item.GetDate())
	o.note(s, "year", fmt.Sprint(item.GetYear()))
	o.note(s, "fonds", item.GetFonds())
	o.note(s, "volume", item.GetVolume())
	o.note(s, "retention", item.GetRetention())
	o.note(s, "opening", item.GetOpening())
	o.note(s, "restricted", fmt.Sprint(item.GetRestricted()))
	o.note(s, "trade secret", fmt.Sprint(item.GetTradeSecret()))

	for _, e := range item.GetMetadata() {
		o.note(s, aspect("element "+e.GetName()), e.GetValue())
	}
	for _, f := range item.GetFiles() {
		o.note(s, "files", f.GetPath())
	}
}

// listDue notes since when each item is due for disposal, by itself or with its whole record.
func (o *observer) listDue(items []listedItem) {
	var due struct {
		Records, Items []struct{ Number, Until string }
	}
	o.run(o.centre, &due, "disposal", "due")
	if len(due.Records) == 0 || len(due.Items) == 0 {
		o.t.Fatalf("disposal due = %+v; want both records and items", due)
	}

	for _, d := range append(due.Records, due.Items...) {
		for _, item := range items {
			if d.Number == item.id || d.Number == item.record.number {
				o.note(item.subject, "due", d.Until)
			}
		}
	}
}
