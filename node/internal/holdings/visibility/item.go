package visibility

import (
	"strings"

	"golang.org/x/text/unicode/norm"

	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// Item is what a decision depends on.
type Item struct {
	Record  *registrypb.Record // nil before the registration, and for a question about a kind of item
	Ordinal int                // 0 for a question about what all items of the record have in common

	Authority string // that has received it
	Keeper    string // see [registry.CurrentUnit]
	Fonds     string // empty: that of its keeper
	AnyFonds  bool   // the question is whether an item of some fonds could be known

	Restricted, TradeSecret bool
	Withheld                bool // for a secrecy mark; it matters only for [Content]
}

// In returns what the registry says of all items of a record.
func In(rec *registrypb.Record) Item {
	return Item{Record: rec, Authority: rec.GetAuthority(), Keeper: registry.CurrentUnit(rec), AnyFonds: true}
}

// Of returns an item of a record's list, which has the record's label too.
func Of(rec *registrypb.Record, ordinal int, it *item.Item) Item { return In(rec).With(ordinal, it) }

// With narrows what holds for a record or a delivery to one of its items.
func (x Item) With(ordinal int, it *item.Item) Item {
	x.Ordinal, x.Fonds, x.AnyFonds = ordinal, it.Fonds, false
	x.Restricted, x.TradeSecret = x.Restricted || it.Restricted, x.TradeSecret || it.TradeSecret
	return x
}

// Labelled adds the label of a record. One that is not known is not public.
func (x Item) Labelled(label string) Item {
	x.Restricted, x.TradeSecret = x.Restricted || label != intake.SecrecyPublic, x.TradeSecret || label == intake.TradeSecret
	return x
}

// WithheldIf adds whether the item is withheld.
func (x Item) WithheldIf(withheld bool) Item {
	x.Withheld = withheld
	return x
}

// keeperReadsSecrets is false for a successor that has no approval for them.
func (x Item) keeperReadsSecrets() bool {
	return x.Record == nil || registry.ReadsTradeSecrets(x.Keeper, x.Record)
}

// secretReader says in a refusal who gets a trade secret.
func (x Item) secretReader() string {
	if x.keeperReadsSecrets() {
		return x.Keeper
	}
	return "an approved successor (`dengbei registrant assign --trade-secrets`)"
}

// FondsKey returns a fonds number whatever case and width it was typed in.
func FondsKey(fonds string) string { return strings.ToUpper(norm.NFKC.String(fonds)) }
