package fournature

import (
	"crypto/sha256"
	"fmt"
	"slices"
)

// Altered reports whether a file is missing, unreadable, or not what its description says: whether fixity has failed.
func (r *Report) Altered() bool {
	return slices.ContainsFunc(r.Items, func(i ItemResult) bool {
		return slices.ContainsFunc(i.Findings, func(f Finding) bool {
			return slices.Contains([]string{"digest_differs", "bytes_differ", "file_missing", "file_unreadable"}, f.Code)
		})
	})
}

// contentItems are those whose warnings say that a kept file may be of no use.
var contentItems = []string{"1-1a", "1-1b", "1-1c", "1-1d", "3-4"}

// MarkNew is for the re-inspection of one record whose bytes are unchanged. It notes in r which items fail, or warn of content in a way that the
// report at registration did not; before is that report or nil, and ordinal the record's place in it. It returns these items, and a fingerprint
// that is the same as long as their findings are.
func (r *Report) MarkNew(before *Report, ordinal int) (items []string, fingerprint string) {
	type key struct{ item, code, path string }
	known := map[key]bool{}
	for i := 0; before != nil && i < len(before.Items); i++ {
		for _, f := range before.Items[i].Findings {
			if f.Record == ordinal {
				known[key{before.Items[i].ID, f.Code, f.Path}] = true
			}
		}
	}
	sum := sha256.New()
	for n := range r.Items {
		i := &r.Items[n]
		isNew := i.Result == Fail
		for _, f := range i.Findings {
			if f.Result == Fail || f.Result == Warn && slices.Contains(contentItems, i.ID) && !known[key{i.ID, f.Code, f.Path}] {
				isNew = true
				fmt.Fprintf(sum, "%s %s %q %q\n", i.ID, f.Code, f.Path, f.Params["name"]) // the name of a virus
			}
		}
		if isNew {
			items = append(items, i.ID)
			i.find("new_on_unchanged", Pass, -1, "", nil)
		}
	}
	return items, fmt.Sprintf("%x", sum.Sum(nil)[:12])
}

// Settle notes an officer's word about the items that [Report.MarkNew] returned. Their results and findings stay.
func (r *Report) Settle(items []string, c Confirmation) {
	c.Result = Pass
	for n := range r.Items {
		if i := &r.Items[n]; slices.Contains(items, i.ID) {
			i.Confirmations = append(i.Confirmations, c)
		}
	}
	r.Overall = overall(r.Items)
}
