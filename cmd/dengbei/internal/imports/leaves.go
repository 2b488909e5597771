package imports

import (
	"fmt"
	"slices"

	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
	"dengbei/registry/text/typed"
)

type leavesView struct {
	Volume string `json:"volume,omitempty"` // empty = all others
	Before uint32 `json:"before"`
	After  uint32 `json:"after"`
}

// applyLeaves changes settings by the values of --leaves.
func applyLeaves(out *nodepb.ImportSettings, values []string) error {
	for _, value := range values {
		volume, counts, named := cutMapping(value)
		if !named {
			counts = value
		}
		leaves, ok := typed.ParseLeaves(counts)
		if !ok && counts != "" {
			return term.Usage(message.New("usage.import_leaves", "value", fmt.Sprintf("%q", value)))
		}

		out.Leaves = slices.DeleteFunc(out.Leaves, func(l *nodepb.ImportLeaves) bool { return typed.CodeKey(l.GetVolume()) == typed.CodeKey(volume) })
		if ok {
			out.Leaves = append(out.Leaves, &nodepb.ImportLeaves{Volume: volume, Before: uint32(leaves.Before), After: uint32(leaves.After)})
		}
	}
	return nil
}
