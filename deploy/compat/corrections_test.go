//go:build e2e

package compat

import "slices"

// correction is a change of outcomes that was meant.
type correction struct {
	reason      string
	differences []difference

	// These stand for all the differences of a delivery that only one side takes.
	accepted []oneRow // by this tree, and refused by the release
	refused  []oneRow // by this tree, and accepted by the release
}

// oneRow is a delivery of one item.
type oneRow struct{ input, item string }

// acceptance returns the differences if the delivery was refused and is now registered.
func (r oneRow) acceptance() []difference {
	in := input{name: r.input}
	all := []difference{{in.subject("submit"), "exit code", "1", "0"}}
	for _, part := range []string{"submission", "item " + r.item, restoredWithAll, restoredWithFonds} {
		all = append(all, difference{in.subject(part), exists, "", "yes"})
	}

	return all
}

func (c correction) expected() []difference {
	all := slices.Clone(c.differences)
	for _, r := range c.accepted {
		all = append(all, r.acceptance()...)
	}
	for _, r := range c.refused {
		for _, d := range r.acceptance() {
			all = append(all, difference{d.subject, d.aspect, d.now, d.was})
		}
	}

	return all
}

// corrections lists how the outcomes of [TestSameOutcomes] differ from those of the preceding release. A difference belongs here only if the old
// outcome was wrong or incomplete. If a caller could rely on it, repair the product.
var corrections = []correction{{
	reason: "A dump in ZIP renames a file that would overwrite another on Windows.",
	differences: []difference{
		{"all names: repo dump", "file a.txt", "52e7759d", ""},
		{"all names: repo dump", "file a~18b7cb09.txt", "", "52e7759d"},
	},
}, {
	reason: "A file with a secrecy mark, or a row that says that it is classified, is not sent without a statement. Release 0.6 only warned.",
	refused: []oneRow{
		{"secrecy mark", "1703828982"}, // its item is named after its folder
		{"CSV 是否涉密:C=是", "是否涉密=是"},
		{"FoxPro SFSM:L=T", "SFSM=T"},
	},
}, {
	reason:      "A catalogue in XML that is not read gives a warning and waits for an officer, since its labels and terms do not count.",
	differences: []difference{{"XML list in a folder: submission", "inspection", "MANUAL", "WARN"}},
}}
