package preservation

import (
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// hasLeftOut reports whether a superseded record still has items in the holdings. It is then no mere older version, and is not destroyed
// as a whole.
func hasLeftOut(rec *registrypb.Record) bool {
	for _, x := range rec.GetLeftOut() {
		for ordinal := int64(x.GetFirst()); ordinal <= int64(x.GetLast()); ordinal++ { // it ends behind the destroyed items at the latest
			if registry.ItemDestroyedAt(rec, int(ordinal)) == 0 {
				return true
			}
		}
	}
	return false
}
