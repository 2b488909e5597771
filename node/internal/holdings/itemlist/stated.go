package itemlist

import (
	"slices"

	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/text/typed"
)

// Stated returns the item as its source has last described it: its own line, with the changes of take-overs and without staff's work. A
// version that is registered so takes that work through its link.
func (c *Current) Stated() *item.Item {
	it := c.WithoutCorrection().Item
	if c.Of != nil { // a rendition has its fields from its item
		return it
	}

	metadata := it.Metadata
	for _, r := range c.Item.Revisions() {
		for _, change := range r.Changes {
			if !r.FromSource {
				continue
			}
			values := []string{change.To}
			if now := valuesOf(c.Item.Metadata, change.Name); JoinedValue(c.Item.Metadata, change.Name) == change.To {
				values = now // there may be several
			} else if change.To == "" {
				values = nil
			}
			metadata = WithElement(metadata, change.Name, values...)
		}
	}
	if !slices.Equal(metadata, it.Metadata) {
		it = Redescribe(c.Record, it, metadata)
	}

	// The list of an early release lacks these two, and no link passes them on.
	if c.inherits && c.Item.Opening == intake.OpeningControlled {
		it.Opening = intake.OpeningControlled
	}
	if c.TermIsCode {
		it.Retention = typed.Ambiguous.String()
		it.Metadata = WithElement(it.Metadata, elementTerm, it.Retention)
	}
	return it
}
