package correction

import (
	"cmp"
	"slices"

	"dengbei/node/internal/custody/opening"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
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
	codeOf   string // what else has its new archival code
}

func (s *Service) labelOf(rec *registrypb.Record) (string, error) {
	hidden, err := s.c.Keys.OpenRecord(rec)
	return cmp.Or(hidden.Fields[keyring.SealedLabel], intake.SecrecyPublic), err
}

// revise gives an item other metadata, unless nobody may. label is that of its record, which stays the least for it.
func (s *Service) revise(rec *registrypb.Record, label string, id item.ID, it *item.Item, metadata []item.Element) (*revised, error) {
	if it.Accompanying || !s.c.Retrieval.Correctable(rec, id.Ordinal) && !followsUnit(rec, id, it, metadata) {
		return nil, message.New("correction.not_held", "item", id.String()).Wrap(rpc.ErrState)
	}

	r := &revised{record: rec, id: id, old: it, now: itemlist.Redescribe(rec, it, metadata), changes: itemlist.Differences(it, metadata)}
	r.now.TradeSecret = r.now.TradeSecret || label == intake.TradeSecret
	r.now.Restricted = r.now.Restricted || r.now.TradeSecret || label != intake.SecrecyPublic

	switch {
	case isClassified(metadata):
		return nil, message.New("correction.classified", "item", id.String()).Wrap(rpc.ErrInvalid)
	case r.now.Title == "":
		return nil, message.New("correction.no_title", "item", id.String()).Wrap(rpc.ErrInvalid)
	case itemlist.JoinedValue(metadata, item.SharedPagesElement) != itemlist.JoinedValue(it.Metadata, item.SharedPagesElement): // it would show pages of other items
		return nil, fixedElement(id, item.SharedPagesElement)
	case itemlist.JoinedValue(metadata, itemlist.LeavesElement) != itemlist.JoinedValue(it.Metadata, itemlist.LeavesElement):
		return nil, fixedElement(id, itemlist.LeavesElement)
	case itemlist.JoinedValue(metadata, itemlist.ReplacedPagesElement) != itemlist.JoinedValue(it.Metadata, itemlist.ReplacedPagesElement):
		return nil, fixedElement(id, itemlist.ReplacedPagesElement)
	}
	return r, nil
}

// followsUnit reports a change that only lets an item be what its unit has stated, where it has kept something from an earlier version.
// So a looser label or a shorter term can be reviewed before the archive has custody.
func followsUnit(rec *registrypb.Record, id item.ID, it *item.Item, metadata []item.Element) bool {
	changes, stated := itemlist.Differences(it, metadata), itemlist.Overruled(it)
	isStated := func(c item.Change) bool {
		return slices.ContainsFunc(stated, func(kept item.Change) bool { return kept.Name == c.Name && itemlist.SameValue(c.Name, kept.From, c.To) })
	}
	return registry.ItemInForce(rec, id.Ordinal) && len(changes) > 0 && !slices.ContainsFunc(changes, func(c item.Change) bool { return !isStated(c) })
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
	return itemlist.LabelOf(a).StricterThan(itemlist.LabelOf(b))
}

// endsOpening reports a restriction that the opening review has not seen.
func endsOpening(now, before *item.Item) bool {
	return hasStricterLabel(now, before) || itemlist.BecomesControlled(before, now)
}
