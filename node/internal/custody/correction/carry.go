package correction

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// Carried is what the corrections of an item come to. It has no reason and no earlier value, which may quote a classified item.
type Carried struct {
	From     string           `json:"from"` // ID of the item
	Officers []string         `json:"officers,omitempty"`
	Elements []CarriedElement `json:"elements,omitempty"`

	// If staff have set these, the item gets no less, whatever its new row says.
	Label itemlist.Label `json:"label,omitzero"`
	Term  *CarriedTerm   `json:"term,omitempty"`
}

// CarriedElement is a corrected one. It replaces only a value that the item has had: any other is news from its source.
type CarriedElement struct {
	Name     string   `json:"name"`
	Values   []string `json:"values,omitempty"`
	Replaces []string `json:"replaces"` // digests
}

// CarriedTerm is a retention term with the year from which it runs.
type CarriedTerm struct {
	Retention string `json:"retention"`
	Year      int    `json:"year,omitempty"`
}

const (
	carriedReason = "沿用原登记的更正 (carried over from) "
	labelElement  = "密级"
	termElement   = "保管期限"
)

func changesLabel(c item.Change) bool { return c.Name == labelElement || c.Name == "商业秘密" }

func digestOfValue(value string) string { return digest.Of([]byte(value)).Hex()[:16] }

// CarriedOf returns that of a corrected item, given as it was registered and as it is now.
func CarriedOf(id item.ID, first, now *item.Item) Carried {
	c, replaced := Carried{From: id.String()}, map[string][]string{}
	for _, r := range now.Revisions() {
		c.Officers = append(c.Officers, r.Officers...)
		if hasStricterLabel(now, r.Before) || slices.ContainsFunc(r.Changes, changesLabel) {
			c.Label = itemlist.Label{TradeSecret: now.TradeSecret, Restricted: now.Restricted}
		}
		if r.Before.Retention != now.Retention || r.Before.Year != now.Year {
			c.Term = &CarriedTerm{now.Retention, now.Year}
		}

		for _, change := range r.Changes {
			replaced[change.Name] = append(replaced[change.Name], digestOfValue(valueOf(first.Metadata, change.Name)))
			if !changesLabel(change) && change.Name != termElement { // a source that has become stricter stays so
				replaced[change.Name] = append(replaced[change.Name], digestOfValue(change.From))
			}
		}
	}

	c.Officers = distinct(c.Officers)
	for _, name := range slices.Sorted(maps.Keys(replaced)) {
		e := CarriedElement{Name: name, Replaces: distinct(replaced[name])}
		for _, x := range now.Metadata {
			if x.Name == name {
				e.Values = append(e.Values, x.Value)
			}
		}
		c.Elements = append(c.Elements, e)
	}
	return c
}

func distinct(texts []string) []string { return slices.Compact(slices.Sorted(slices.Values(texts))) }

// WasCarried reports whether an item has got the corrections of an earlier registration.
func WasCarried(it *item.Item) bool {
	return slices.ContainsFunc(it.Revisions(), func(r item.Revision) bool { return strings.HasPrefix(r.Reason, carriedReason) })
}

// applyTo returns the metadata of an item of rec with the corrections.
func (c Carried) applyTo(rec *registrypb.Record, it *item.Item, metadata []item.Element) []item.Element {
	for _, e := range c.Elements {
		if slices.Contains(e.Replaces, digestOfValue(valueOf(metadata, e.Name))) {
			metadata = e.put(metadata)
		}
	}

	set := func(name, value string) { metadata = withElement(metadata, item.Element{Name: name, Value: value}) }
	switch stated := itemlist.Redescribe(rec, &item.Item{}, metadata); {
	case c.Label.TradeSecret && !stated.TradeSecret:
		set(labelElement, "商业秘密")
	case c.Label.Restricted && !stated.Restricted:
		set(labelElement, "内部")
	}

	if c.Term == nil {
		return metadata
	}
	least := &item.Item{Retention: c.Term.Retention, Year: c.Term.Year}
	if now := itemlist.Redescribe(rec, it, metadata); itemlist.MayEndEarlier(now, least) && now.Year < least.Year && least.Retention != item.Permanent {
		set("年度", strconv.Itoa(least.Year))
	}
	if itemlist.MayEndEarlier(itemlist.Redescribe(rec, it, metadata), least) {
		set(termElement, least.Field(termElement))
	}
	return metadata
}

func (e CarriedElement) put(metadata []item.Element) []item.Element {
	if len(e.Values) == 0 {
		return withElement(metadata, item.Element{Name: e.Name})
	}
	metadata = withElement(metadata, item.Element{Name: e.Name, Value: e.Values[0]})
	for _, value := range e.Values[1:] {
		metadata = append(metadata, item.Element{Name: e.Name, Value: value})
	}
	return metadata
}

// Carry gives items of a record, by ordinal, the corrections of their earlier registrations, oldest first. Officers have decided on
// those, so it takes neither a second officer nor custody. It may be repeated.
func (s *Service) Carry(ctx context.Context, rec *registrypb.Record, all map[int][]Carried) error {
	s.correcting.Lock()
	defer s.correcting.Unlock()
	if err := s.c.Ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return err
	}

	b := Batch{Reason: carriedReason, Officers: []string{"system@" + s.c.Centre}, carried: map[item.ID][]Carried{}}
	err := s.c.Lists.Each(ctx, rec, func(id item.ID, it *item.Item) error {
		if len(all[id.Ordinal]) == 0 || WasCarried(it) || !registry.ItemInForce(rec, id.Ordinal) {
			return nil
		}
		metadata := slices.Clone(it.Metadata)
		for _, c := range all[id.Ordinal] {
			metadata = c.applyTo(rec, it, metadata)
		}
		b.Changes, b.carried[id] = append(b.Changes, Change{id, metadata}), all[id.Ordinal]
		return nil
	})
	if err != nil {
		return err
	}

	_, err = s.apply(ctx, b)
	return err
}

// carriedRevision names the earlier item and its officers.
func carriedRevision(revision item.Revision, all []Carried) item.Revision {
	revision.Reason, revision.Officers = carriedReason+all[len(all)-1].From, nil
	for _, c := range all {
		revision.Officers = distinct(append(revision.Officers, c.Officers...))
	}
	return revision
}
