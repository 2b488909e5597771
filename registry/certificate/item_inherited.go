package certificate

import (
	"strconv"
	"strings"

	"dengbei/registry/item"
	"dengbei/registry/papers/page"
)

// A proof has only the corrections of its own record. What an item keeps from an earlier version is the centre's word, like every event.

// inheritedField is the kind of an event whose subject is a printed field, and whose detail is its present value. It has no sentence.
const inheritedField = "inherited_field"

// InheritedFields returns an event for each printed field in which an item differs from what its own record states.
func InheritedFields(stated, now item.Item) (events page.Later) {
	add := func(name, before, after string) {
		if before != after {
			events = append(events, page.Event{Kind: inheritedField, Subject: name, Detail: after})
		}
	}

	before := textFields(&stated)
	for i, f := range textFields(&now) {
		add(f.name, *before[i].value, *f.value)
	}
	add("year", strconv.Itoa(stated.Year), strconv.Itoa(now.Year))
	return events
}

type textField struct {
	name  string
	value *string
}

func textFields(it *item.Item) []textField {
	return []textField{
		{"title", &it.Title}, {"code", &it.Code}, {"fonds", &it.Fonds}, {"author", &it.Author},
		{"document_number", &it.DocumentNumber}, {"date", &it.Date}, {"retention", &it.Retention},
	}
}

// present returns the newest description in a proof with the [InheritedFields] among some events.
func (v *VerifiedItem) present(events page.Later) *item.Item {
	it := *v.described()
	for _, e := range events {
		if e.Kind != inheritedField {
			continue
		}
		if year, err := strconv.Atoi(e.Detail); e.Subject == "year" && err == nil {
			it.Year = year
		}
		for _, f := range textFields(&it) {
			if f.name == e.Subject {
				*f.value = e.Detail
			}
		}
	}
	return &it
}

// PresentRows is [Texts.ProvedRows] with the [InheritedFields] among some events. A last row tells these from what is proved.
func (t *Texts) PresentRows(v *VerifiedItem, unit string, events page.Later) []Row {
	it := v.present(events)
	registered, proved := t.itemFields(v.Item, ""), t.itemFields(v.described(), "")
	var changes []string
	for i, now := range t.itemFields(it, "") {
		if now != proved[i] {
			changes = append(changes, t.Text("item.change", "name", now.Name, "from", registered[i].Value, "to", now.Value))
		}
	}
	if len(changes) == 0 {
		return t.ProvedRows(v, unit)
	}

	return withValue(append(t.itemFields(it, unit),
		Row{Name: t.Text("item.correction"), Value: t.CorrectionText(v)},
		Row{Name: t.Text("item.inherited"), Value: strings.TrimSpace(strings.Join(changes, ""))},
	))
}
