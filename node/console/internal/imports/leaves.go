package imports

import (
	"fmt"
	"strings"

	"dengbei/node/nodepb"
	"dengbei/registry/text/typed"
)

// showLeaves puts saved ones into the form.
func (r *Request) showLeaves(all []*nodepb.ImportLeaves) {
	var lines []string
	for _, l := range all {
		if l.GetVolume() != "" {
			lines = append(lines, fmt.Sprintf("%s=%d,%d", l.GetVolume(), l.GetBefore(), l.GetAfter()))
			continue
		}
		r.Values.Set("leaves_before", decimal(float64(l.GetBefore())))
		r.Values.Set("leaves_after", decimal(float64(l.GetAfter())))
	}
	r.Values.Set("confirmed_volumes", strings.Join(lines, "\n"))
}

// leaves reads those of all volumes, and a line for each volume that staff have confirmed.
func (r *Request) leaves() (all []*nodepb.ImportLeaves) {
	before, after := r.amount("leaves_before", 1, 1, typed.MaxLeaves), r.amount("leaves_after", 1, 1, typed.MaxLeaves)
	if before+after > 0 {
		all = append(all, &nodepb.ImportLeaves{Before: uint32(before), After: uint32(after)})
	}

	for line := range strings.Lines(strings.ReplaceAll(r.value("confirmed_volumes"), "＝", "=")) {
		line = strings.TrimSpace(line)
		at := strings.LastIndexByte(line, '=')
		if l, ok := typed.ParseLeaves(line[at+1:]); ok && at > 0 {
			all = append(all, &nodepb.ImportLeaves{Volume: strings.TrimSpace(line[:at]), Before: uint32(l.Before), After: uint32(l.After)})
		} else if line != "" {
			r.fault("confirmed_volumes", r.Text("imports.bad_leaves", line))
		}
	}
	return all
}
