package offered

import (
	"slices"

	"dengbei/node/console/internal/widget"
	"dengbei/node/nodepb"
)

// ShareHolders returns the accounts of the last split. Officers without a share take the places of those who have left, unless there
// are more of them than places: then people have to choose.
func ShareHolders(last []*nodepb.ShareHolder, officers []widget.Choice) []string {
	var staying, others []string
	for _, h := range last {
		if !h.GetClosed() {
			staying = append(staying, h.GetAccount())
		}
	}
	for _, o := range officers {
		if !slices.Contains(staying, o.Value) {
			others = append(others, o.Value)
		}
	}

	if len(staying)+len(others) > len(last) {
		return staying
	}
	return append(staying, others...)
}
