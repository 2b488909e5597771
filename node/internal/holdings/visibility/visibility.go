// Package visibility decides what a caller may know of an item: that it exists, its description, or its content.
//
// [Caller.Decide] is the only place with that rule. It reads no item and knows of no request: whether content that is not closed also
// takes an approval is for the service that gives it out.
package visibility

import (
	"fmt"

	"dengbei/node/internal/store/storage"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/item"
)

// Level is how much of an item somebody may know. Each includes those before it.
type Level int

// The levels.
const (
	Nothing     Level = iota
	Existence         // it may be counted, or be a row without code and title
	Description       // its catalogue entry, and the names and digests of its files
	Content           // its text, pages and files
)

// Reason says why a decision falls short of [Content].
type Reason int

// The reasons.
const (
	Open          Reason = iota
	OtherUnit            // a unit asks about what another keeps
	OutsideLimits        // of the account's centres, units and fonds
	NotCleared           // the account is for public items only
	Outsider             // the caller's role or centre has nothing to do with these holdings
	Blocked
	Withheld
	TradeSecret
	Supervision // the caller oversees the holdings, and does not work with them
)

// Decision is what a caller may know of one item.
type Decision struct {
	Level  Level
	Reason Reason

	about Item
}

// Decide returns what the caller may know of an item. The first rule that applies counts, so the strictest come first.
func (c Caller) Decide(it Item) Decision {
	only := func(l Level, why Reason) Decision { return Decision{l, why, it} }
	personal := c.purpose != Paper && c.purpose != Export

	switch {
	case personal && c.unit != "" && c.unit != it.Keeper:
		return only(Nothing, OtherUnit)
	case !c.covers(it):
		return only(Nothing, OutsideLimits)
	case c.publicOnly() && (it.Restricted || it.TradeSecret):
		return only(Existence, NotCleared)
	case personal && !c.worksAt(it) && !c.supervises(it):
		return only(Existence, Outsider)
	case registry.Blocked(it.Record):
		return only(Existence, Blocked)
	case it.TradeSecret && c.purpose == Paper:
		return only(Existence, TradeSecret)
	case it.Withheld && !(c.purpose == Restore && c.owns(it)):
		return only(Description, Withheld)
	case it.TradeSecret && !c.owns(it) && c.purpose != Acceptance:
		return only(Description, TradeSecret)
	case personal && !c.worksAt(it):
		return only(Description, Supervision)
	}
	return only(Content, Open)
}

// Allows reports whether the decision reaches a level.
func (d Decision) Allows(l Level) bool { return d.Level >= l }

// WithinLimits reports whether the item is the caller's concern as far as its unit and the limits of its account go.
func (d Decision) WithinLimits() bool { return d.Level > Nothing && d.Reason != NotCleared }

// Require returns nil if the decision reaches a level, and else the refusal. That names the item by its ID alone.
func (d Decision) Require(l Level) error {
	if d.Allows(l) {
		return nil
	}

	rec := d.about.Record
	id := item.ID{Record: rec.GetNumber(), Ordinal: max(d.about.Ordinal, 1)}.String()
	subject := message.New("about.record", "record", rec.GetNumber())

	switch d.Reason {
	case OtherUnit:
		return subject.Wrap(rpc.ErrNotFound)
	case OutsideLimits, NotCleared:
		if d.about.Ordinal == 0 {
			return fmt.Errorf("record %s is outside the limits of this account: %w", rec.GetNumber(), rpc.ErrDenied)
		}
		return message.New("limits.item", "item", id).Wrap(rpc.ErrDenied)
	case Blocked:
		return storage.NotDestroyed(rec)
	case Withheld:
		return message.New("mark.withheld", "item", id).Wrap(ErrWithheld)
	case TradeSecret:
		what := "item " + id
		if d.about.Ordinal == 0 {
			what = "record " + rec.GetNumber()
		}
		return fmt.Errorf("%s is a trade secret (商业秘密), which is given out to %s alone: %w", what, d.about.secretReader(), ErrTradeSecret)
	}
	return subject.Wrap(rpc.ErrDenied)
}

// Exportable reports whether the content of an item may leave in an [Export].
func Exportable(it Item) bool { return Anybody(Export).Decide(it).Allows(Content) }
