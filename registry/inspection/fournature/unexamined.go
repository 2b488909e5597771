package fournature

import (
	"slices"
	"strconv"

	"dengbei/registry/inspection/structure"
)

// maxUnexamined is how many files an item names as not examined. The rest is counted, so that they leave room for what was found.
const maxUnexamined = 100

var unexaminedCodes = []string{string(structure.Unexamined), string(structure.Undecoded), unsearched.code, "claim_unvalidated", "dump_unchecked", "more_unexamined"}

// Unexamined reports a finding that says only that this program has no reader or validator for a file.
func (f Finding) Unexamined() bool { return slices.Contains(unexaminedCodes, f.Code) }

// lists reports whether a finding is named in the report, and counts it.
func (in *inspection) lists(item, code string) bool {
	if !(Finding{Code: code}).Unexamined() {
		return true
	}
	if in.unexamined == nil {
		in.unexamined = map[string]int{}
	}
	in.unexamined[item]++
	return in.unexamined[item] <= maxUnexamined
}

func (in *inspection) countUnlisted(i *ItemResult) {
	if more := in.unexamined[i.ID] - maxUnexamined; more > 0 {
		i.find("more_unexamined", Open, -1, "", map[string]string{"count": strconv.Itoa(more)})
	}
}

// lacksCaveat reports the first unchecked dump of a record. It is named however many others are, since the record's certificate states it.
func (i *ItemResult) lacksCaveat(f Finding) bool {
	return f.Code == "dump_unchecked" && !slices.ContainsFunc(i.Findings, func(o Finding) bool { return o.Code == f.Code && o.Record == f.Record })
}
