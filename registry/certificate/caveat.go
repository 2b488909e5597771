package certificate

import (
	"slices"
	"strconv"
	"strings"

	"dengbei/registry/internal/clip"
)

// Caveat is one way in which a database dump of a record may be incomplete. The inspection report, to which the certificate commits, has
// a finding for each file, table or column.
type Caveat struct {
	Code  string   `json:"code"`            // of those findings; one of [CaveatCodes]
	Names []string `json:"names,omitempty"` // the first that are concerned
	Count int      `json:"count"`           // of those that the report lists
}

// CaveatCodes returns the codes of the findings of item 2-7 that a certificate states.
func CaveatCodes() []string {
	return []string{
		"dump_cut", "dump_failed", "dump_unproven", "stream_unmarked", "dump_unchecked", "dump_no_table",
		"dump_rows", "dump_outside_snapshot", "dump_history", "dump_rounded", "dump_warning",
	}
}

// Caveats says in one sentence what a record's dumps may lack, or returns "" if there is nothing.
func (t *Texts) Caveats(all []Caveat) string {
	if len(all) == 0 {
		return ""
	}

	var parts []string
	for _, c := range all {
		var names []string
		for _, name := range c.Names {
			names = append(names, clip.Fit(name, faceHeading))
		}
		which := t.List(names)
		if count := strconv.Itoa(c.Count); len(names) == 0 {
			which = t.Text("caveat.count", "count", count)
		} else if c.Count > len(names) {
			which = t.Text("caveat.more", "names", which, "count", count)
		}

		code := c.Code
		if !slices.Contains(CaveatCodes(), code) { // of a later release
			code = "dump_warning"
		}
		parts = append(parts, t.Text("caveat."+code, "names", which))
	}
	return t.Text("caveat.sentence", "caveats", strings.Join(parts, t.Text("caveat.separator")))
}
