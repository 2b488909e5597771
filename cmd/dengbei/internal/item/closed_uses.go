package item

import (
	"fmt"
	"io"

	"dengbei/node/nodepb"
)

// closedUses are the requests that were approved for items which a command has closed.
type closedUses struct {
	Ended     []string `json:"ended_uses,omitempty"`
	Remaining []string `json:"remaining_uses,omitempty"`
}

func closedUsesOf(u *nodepb.UsesOfClosed) closedUses {
	return closedUses{u.GetEnded(), u.GetRemaining()}
}

func (v closedUses) lines(w io.Writer) {
	for _, id := range v.Ended {
		fmt.Fprintf(w, "the approval of request %s is withdrawn\n", id)
	}
	for _, id := range v.Remaining {
		fmt.Fprintf(w, "request %s still counts, and may cover a closed item: end it with \"dengbei use refuse\"\n", id)
	}
}
