package itemlist

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
	"dengbei/registry/text/typed"
)

// The description of a version is a three-way merge: of what its source gave last time, what the source gives now, and what staff have
// made of it. See docs/design/items.md.

// Label is how far an item is closed.
type Label struct {
	TradeSecret bool `json:"trade_secret,omitempty"`
	Restricted  bool `json:"restricted,omitempty"`
}

// LabelOf returns that of an item.
func LabelOf(it *item.Item) Label { return Label{it.TradeSecret, it.Restricted} }

// StricterThan reports whether it closes an item to somebody who may see one with the other label.
func (l Label) StricterThan(other Label) bool {
	return l.TradeSecret && !other.TradeSecret || l.Restricted && !other.Restricted
}

func (l Label) with(other Label) Label {
	return Label{l.TradeSecret || other.TradeSecret, l.Restricted || other.Restricted}
}

// Term is a retention term with the year from which it runs.
type Term struct {
	Retention string `json:"retention"`
	Year      int    `json:"year,omitempty"`
}

// TermOf returns that of an item.
func TermOf(it *item.Item) Term { return Term{it.Retention, it.Year} }

// LongerThan reports whether an item would lose time, or get a deadline, with the other term. A missing or ambiguous term promises nothing.
func (t Term) LongerThan(other Term) bool {
	years, errYears := strconv.Atoi(t.Retention)
	otherYears, errOther := strconv.Atoi(other.Retention)
	switch {
	case t.Retention == "", t.Retention == typed.Ambiguous.String(), other.Retention == item.Permanent:
		return false
	case t.Retention == item.Permanent, other.Retention == "":
		return true
	case errOther != nil: // it has no deadline before an appraisal
		return t.Retention == "长期" && other.Retention == "短期"
	case errYears != nil:
		return true
	case t.Year == 0 || other.Year == 0:
		return years > otherYears
	}
	return t.Year+years > other.Year+otherYears
}

// Work is what one version of an item passes on to the next. It has no reason and no earlier value, which may quote a classified item:
// a purge keeps it, as JSON.
type Work struct {
	From     string        `json:"from"` // ID of the version
	Officers []string      `json:"officers,omitempty"`
	Elements []WorkElement `json:"elements,omitempty"` // that staff have corrected

	// The next version gets no less than these.
	Label Label `json:"label,omitzero"`
	Term  *Term `json:"term,omitempty"`

	// What the source gave last. Staff may have lifted that, but not what the source has added since.
	GivenLabel Label `json:"given_label,omitzero"`
	GivenTerm  Term  `json:"given_term,omitzero"`

	code string // as its source gave it, for comparing
}

// WorkElement is a corrected element. One without values was removed.
type WorkElement struct {
	Name   string   `json:"name"`
	Values []string `json:"values,omitempty"`
}

// Restrictions returns the part of the work that passes a link which was only guessed.
func (w Work) Restrictions() Work {
	w.Elements, w.Officers = nil, nil
	return w
}

// passedReason begins the reason of the revision that has the work of an earlier version. Release 0.6 registered such revisions.
const passedReason = "沿用原登记的更正 (carried over from) "

// WorkOf returns that of an item, given as it was registered and as it is now.
func WorkOf(id item.ID, first, now *item.Item) Work {
	term := TermOf(now)
	w := Work{From: id.String(), Label: LabelOf(now), Term: &term, GivenLabel: LabelOf(first), GivenTerm: TermOf(first)}
	w.code = typed.CodeKey(first.Code)

	given := map[string]string{} // by element that any revision has changed
	byStaff := map[string]bool{}
	revisions := now.Revisions()
	for i, r := range revisions {
		for _, c := range r.Changes {
			if _, known := given[c.Name]; !known {
				given[c.Name] = JoinedValue(first.Metadata, c.Name)
			}
			if byStaff[c.Name] = !r.FromSource; r.FromSource {
				given[c.Name] = c.To
			}
		}
		if !r.FromSource {
			w.Officers = append(w.Officers, r.Officers...)
			continue
		}

		after := now
		if i+1 < len(revisions) {
			after = revisions[i+1].Before
		}
		follow(&w.GivenLabel, LabelOf(r.Before), LabelOf(after))
		follow(&w.GivenTerm, TermOf(r.Before), TermOf(after))
	}
	w.Officers = slices.Compact(slices.Sorted(slices.Values(w.Officers)))

	for _, name := range slices.Sorted(maps.Keys(byStaff)) {
		if byStaff[name] && JoinedValue(now.Metadata, name) != given[name] {
			w.Elements = append(w.Elements, WorkElement{name, valuesOf(now.Metadata, name)})
		}
	}
	return w
}

// Continue returns a version with the work of those before it, as one more revision. It returns the version itself if that changes
// nothing. rec is nil before the registration, and least is the label of the whole record.
func Continue(rec *registrypb.Record, least Label, it *item.Item, all ...Work) *item.Item {
	if len(all) == 0 {
		return it
	}

	now := *it
	for _, w := range all {
		w.correct(rec, &now, it)
	}
	keepLabel(&now, least, false)
	for _, w := range all {
		keepLabel(&now, w.Label, true)
		if w.Term != nil {
			keepTerm(&now, *w.Term)
		}
	}

	changes := Differences(it, now.Metadata)
	if len(changes) == 0 && LabelOf(&now) == LabelOf(it) && TermOf(&now) == TermOf(it) {
		return it
	}

	revision := item.Revision{
		AtMillis: rec.GetRegisteredAtMillis(), Reason: passedReason + all[0].From, Changes: changes, Before: Described(it),
		ShortensTerm: TermOf(it).LongerThan(TermOf(&now)), Inherited: true,
	}
	for _, w := range all {
		revision.Officers = append(revision.Officers, w.Officers...)
	}
	revision.Officers = slices.Compact(slices.Sorted(slices.Values(revision.Officers)))
	now.Correction = &item.Correction{Revisions: append(slices.Clone(it.Revisions()), revision)}
	return &now
}

// correct gives a version the elements that staff have corrected before, whatever its source says of them now. stated is the version
// without any earlier work.
func (w Work) correct(rec *registrypb.Record, it, stated *item.Item) {
	hasThem := slices.ContainsFunc(stated.Revisions(), func(r item.Revision) bool { return strings.HasPrefix(r.Reason, passedReason) })
	if hasThem || len(w.Elements) == 0 {
		return
	}

	metadata := slices.Clone(it.Metadata)
	for _, e := range w.Elements {
		changes := func(c item.Change) bool { return c.Name == e.Name }
		if !slices.ContainsFunc(stated.Revisions(), func(r item.Revision) bool { return slices.ContainsFunc(r.Changes, changes) }) {
			metadata = WithElement(metadata, e.Name, e.Values...)
		}
	}
	*it = *Redescribe(rec, it, metadata)

	// Officers have seen neither what the source has made stricter since, nor this version's own corrections.
	if stated.Correction != nil || LabelOf(stated).StricterThan(w.GivenLabel) {
		keepLabel(it, LabelOf(stated), false)
	}
	if stated.Correction != nil || TermOf(stated).LongerThan(w.GivenTerm) {
		keepTerm(it, TermOf(stated))
	}
	it.Correction = stated.Correction
}

const elementLabel = "密级"

// keepLabel closes an item at least as far as a label. With liftable, a correction has lifted what its officers saw.
func keepLabel(it *item.Item, least Label, liftable bool) {
	has := func(is func(*item.Item) bool) bool { return is(it) || liftable && hasOrHad(it, is) }
	switch {
	case least.TradeSecret && !has(isTradeSecret):
		it.TradeSecret, it.Restricted, it.Metadata = true, true, WithElement(it.Metadata, elementLabel, "商业秘密")
	case least.Restricted && !has(isRestricted):
		it.Restricted, it.Metadata = true, WithElement(it.Metadata, elementLabel, "内部")
	}
}

// keepTerm keeps an item at least as long as a term, unless a correction has shortened just that.
func keepTerm(it *item.Item, least Term) {
	if hasOrHad(it, func(x *item.Item) bool { return !least.LongerThan(TermOf(x)) }) {
		return
	}

	if (Term{Retention: least.Retention}).LongerThan(Term{Retention: it.Retention}) {
		it.Retention = least.Retention
		it.Metadata = WithElement(it.Metadata, elementTerm, it.Field(elementTerm))
	}
	if least.LongerThan(TermOf(it)) {
		it.Year, it.Metadata = least.Year, WithElement(it.Metadata, "年度", strconv.Itoa(least.Year))
	}
}

// RecordLabel converts the label of a whole record.
func RecordLabel(label string) Label {
	return Label{TradeSecret: label == intake.TradeSecret, Restricted: label != "" && label != intake.SecrecyPublic}
}

// HasOwnCorrection reports whether an item has a line among the corrections of its record.
func HasOwnCorrection(it *item.Item) bool {
	return slices.ContainsFunc(it.Revisions(), func(r item.Revision) bool { return !r.Inherited })
}

// Overruled returns the elements in which an item has what an earlier version had, each from the value that its own line states.
func Overruled(it *item.Item) (all []item.Change) {
	for _, r := range it.Revisions() {
		for _, c := range r.Changes {
			if r.Inherited && JoinedValue(it.Metadata, c.Name) == c.To {
				all = append(all, c)
			}
		}
	}
	return all
}

// SameValue reports whether two values of an element say the same, as 公开 and no label do.
func SameValue(name, a, b string) bool {
	if name != elementLabel && name != elementTerm {
		return a == b
	}
	x, y := fieldsOf(nil, []item.Element{{Name: name, Value: a}}), fieldsOf(nil, []item.Element{{Name: name, Value: b}})
	return LabelOf(x) == LabelOf(y) && TermOf(x) == TermOf(y)
}
