package registry

import (
	"slices"

	"dengbei/registry/registrypb"
)

// A notice ends a record, but not always all of its items: those that no line has replaced, those that a cancelled amendment gives back
// and reinstated scans remain. The record stores their ordinals, and other packages ask these functions. See docs/formats/items.md.

// remainingLevel is the level from which on a record that has ended can keep items.
const remainingLevel = 7

func usesRemainingItems(c *registrypb.Command) bool {
	leavesOut := func(r *registrypb.NewRecord) bool { return len(r.GetAmendment().GetLeftOut()) > 0 }
	return c.GetChangeLeftOut() != nil || slices.ContainsFunc(c.GetRegisterSubmission().GetRecords(), leavesOut)
}

// RemainingItems returns the items that a record has kept beyond its notice, blocked and destroyed ones too.
func RemainingItems(r *registrypb.Record) []*registrypb.ItemRange { return r.GetLeftOut() }

// ItemEnded reports whether an item has left the holdings with its record's notice, or since by a later version or a withdrawal.
func ItemEnded(r *registrypb.Record, ordinal int) bool {
	return r.GetEnded() != nil && !ItemLeftOut(r, ordinal)
}

// ItemLeftOut reports whether an item is among the [RemainingItems] of its record.
func ItemLeftOut(r *registrypb.Record, ordinal int) bool { return InRanges(r.GetLeftOut(), ordinal) }

// ItemInForce reports whether an item belongs to the holdings: it has not ended, and is neither blocked nor destroyed.
func ItemInForce(r *registrypb.Record, ordinal int) bool {
	isDestroyed := r.GetDestroyedAtMillis() != 0 || ItemDestroyedAt(r, ordinal) != 0
	return !Blocked(r) && !isDestroyed && !ItemEnded(r, ordinal)
}

// MayHaveItemsInForce is false for a record of which no item is [ItemInForce], so that its list need not be read.
func MayHaveItemsInForce(r *registrypb.Record) bool {
	return !Blocked(r) && r.GetDestroyedAtMillis() == 0 && (r.GetEnded() == nil || len(r.GetLeftOut()) > 0)
}

// PartlyInForce reports a record that has ended, and still has items in the holdings, or would without a block.
func PartlyInForce(r *registrypb.Record) bool {
	for _, x := range r.GetLeftOut() {
		for ordinal := int64(x.GetFirst()); ordinal <= int64(x.GetLast()); ordinal++ { // it ends behind the destroyed items at the latest
			if ItemDestroyedAt(r, int(ordinal)) == 0 {
				return true
			}
		}
	}
	return false
}
