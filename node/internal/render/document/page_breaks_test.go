package document

import (
	"slices"
	"strings"
	"testing"

	"dengbei/registry/item"
)

// An excerpt ends at a boundary, so it does not go on from the last page into the repeated lines.
func TestBoundariesSurroundLinesJoinedAcrossPages(t *testing.T) {
	text := acrossPages([]pageText{{body: "同意发放抚\n- 1 -"}, {body: "恤金并办理退\n- 2 -"}, {body: "休手续\n- 3 -"}})

	var parts []string
	for part := range strings.SplitSeq(text, item.TextBoundary) {
		parts = append(parts, strings.TrimSpace(part))
	}
	if want := []string{"", "同意发放抚\n恤金并办理退", "", "恤金并办理退\n休手续", ""}; !slices.Equal(parts, want) {
		t.Errorf("between the boundaries: %q; want %q", parts, want)
	}
}
