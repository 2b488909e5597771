package correction

import (
	"cmp"
	"slices"
	"strings"

	"dengbei/node/internal/custody/opening"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/inspection/delivery"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// revised is an item before and after a correction.
type revised struct {
	record   *registrypb.Record
	id       item.ID
	old, now *item.Item
	changes  []item.Change
	carried  []Carried // that it comes from; none for a new one
	codeOf   string    // what else has its new archival code
}

func (s *Service) labelOf(rec *registrypb.Record) (string, error) {
	hidden, err := s.c.Keys.OpenRecord(rec)
	return cmp.Or(hidden.Fields[keyring.SealedLabel], intake.SecrecyPublic), err
}

// revise gives an item other metadata, unless nobody may. label is that of its record, which stays the least for it.
func (s *Service) revise(rec *registrypb.Record, label string, id item.ID, it *item.Item, metadata []item.Element, carried ...Carried) (*revised, error) {
	if it.Accompanying || len(carried) == 0 && !s.c.Retrieval.Correctable(rec, id.Ordinal) {
		return nil, message.New("correction.not_held", "item", id.String()).Wrap(rpc.ErrState)
	}

	r := &revised{record: rec, id: id, old: it, now: itemlist.Redescribe(rec, it, metadata), changes: differences(it, metadata), carried: carried}
	r.now.TradeSecret = r.now.TradeSecret || label == intake.TradeSecret
	r.now.Restricted = r.now.Restricted || r.now.TradeSecret || label != intake.SecrecyPublic

	switch {
	case isClassified(metadata):
		return nil, message.New("correction.classified", "item", id.String()).Wrap(rpc.ErrInvalid)
	case r.now.Title == "":
		return nil, message.New("correction.no_title", "item", id.String()).Wrap(rpc.ErrInvalid)
	case valueOf(metadata, item.SharedPagesElement) != valueOf(it.Metadata, item.SharedPagesElement): // it would show pages of other items
		return nil, fixedElement(id, item.SharedPagesElement)
	case valueOf(metadata, itemlist.LeavesElement) != valueOf(it.Metadata, itemlist.LeavesElement):
		return nil, fixedElement(id, itemlist.LeavesElement)
	case valueOf(metadata, itemlist.ReplacedPagesElement) != valueOf(it.Metadata, itemlist.ReplacedPagesElement):
		return nil, fixedElement(id, itemlist.ReplacedPagesElement)
	}
	return r, nil
}

func isClassified(metadata []item.Element) bool {
	var described intake.Record
	for _, e := range metadata {
		described.Metadata = append(described.Metadata, intake.Element(e))
	}
	return intake.CheckRecordSecrecy(0, &described) != nil
}

// changesNothing is false after a lost correction: officers then confirm the description as it is.
func (r *revised) changesNothing() bool {
	return len(r.changes) == 0 && !itemlist.HasLostCorrection(r.old)
}

// The effects that take two officers. They are public: add, never rename.
const (
	effectDisposal = "disposal"
	effectOpening  = "opening"
	effectAccess   = "access"
	effectFonds    = "fonds"
	effectMark     = "mark"
	effectCode     = "code"
)

func (r *revised) effects(reason string) (all []string) {
	if itemlist.MayEndEarlier(r.now, r.old) {
		all = append(all, effectDisposal)
	}
	if opening.DueAt(r.now, r.record).Before(opening.DueAt(r.old, r.record)) {
		all = append(all, effectOpening)
	}

	opinions := []string{intake.OpeningControlled, "", intake.OpeningOpen}
	if hasStricterLabel(r.old, r.now) || slices.Index(opinions, r.now.Opening) > slices.Index(opinions, r.old.Opening) {
		all = append(all, effectAccess)
	}
	if r.now.Fonds != r.old.Fonds {
		all = append(all, effectFonds)
	}
	if r.codeOf != "" {
		all = append(all, effectCode)
	}

	marked := func(c item.Change) bool { return delivery.ReadElement(c.Name, c.To).Mark != "" }
	if slices.ContainsFunc(r.changes, marked) || marked(item.Change{To: reason}) {
		all = append(all, effectMark)
	}
	return all
}

func hasStricterLabel(a, b *item.Item) bool {
	return a.TradeSecret && !b.TradeSecret || a.Restricted && !b.Restricted
}

// endsOpening reports a restriction that the opening review has not seen.
func endsOpening(now, before *item.Item) bool {
	return hasStricterLabel(now, before) || itemlist.BecomesControlled(before, now)
}

// valueOf joins the values of an element, which may come several times.
func valueOf(metadata []item.Element, name string) string {
	var values []string
	for _, e := range metadata {
		if e.Name == name {
			values = append(values, e.Value)
		}
	}
	return strings.Join(values, "；")
}

// differences returns the elements whose values change.
func differences(it *item.Item, metadata []item.Element) (changes []item.Change) {
	seen := map[string]bool{}
	for _, e := range slices.Concat(it.Metadata, metadata) {
		if seen[e.Name] {
			continue
		}
		seen[e.Name] = true

		if from, to := valueOf(it.Metadata, e.Name), valueOf(metadata, e.Name); from != to {
			changes = append(changes, item.Change{Name: e.Name, From: cmp.Or(from, itemlist.LastKnown(it).Field(e.Name)), To: to})
		}
	}
	return changes
}

// withElement sets an element, or removes one without a value. It keeps its place.
func withElement(metadata []item.Element, e item.Element) []item.Element {
	named := func(other item.Element) bool { return other.Name == e.Name }
	at := slices.IndexFunc(metadata, named)
	if at < 0 {
		at = len(metadata)
	}
	if metadata = slices.DeleteFunc(metadata, named); e.Value != "" {
		metadata = slices.Insert(metadata, at, e)
	}
	return metadata
}
