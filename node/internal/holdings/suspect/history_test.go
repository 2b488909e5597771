package suspect

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// Each row has a version a day from Monday, 1 January, and is judged a day after the last. A letter after a size says that the version
// is confirmed, failed its reload, or is blocked, purged or lost; or that it lacks a table, may be rounded, or is another agent's.
func TestHistory(t *testing.T) {
	daily := &registrypb.RetentionRule{Daily: 1}
	for _, tt := range []struct {
		name, sizes string
		rule        *registrypb.RetentionRule
		kept, open  string
	}{
		{"all good", "900 1000 500", daily, "3", ""},
		{"many bad in a row", "900 900 37 37 40", daily, "2345", "345"},
		{"gradual shrinking", "1000 800 600 450 350", daily, "345", "45"},
		{"nothing but empty ones", "0 0", daily, "12", "12"},
		{"the export works again", "900 37 900", daily, "3", ""},
		{"the good one is too young", "900 37 37 900", &registrypb.RetentionRule{Daily: 2}, "1234", ""},
		{"confirmed", "900 100c 90", daily, "3", ""},
		{"a collapse after a confirmation", "900 100c 37", daily, "23", "3"},
		{"a failed reload outlasts later versions", "900 900 900f 900 900", daily, "235", "3"},
		{"a collapse after a failed reload", "900f 37", daily, "12", "12"},
		{"the last good one is blocked", "900 900b 37", daily, "123", "3"},
		{"the first of the month is blocked", "900b 900 900 900", &registrypb.RetentionRule{Daily: 1, Monthly: 1}, "124", ""},
		{"the last good one is purged", "900 0p 37", daily, "123", "3"},
		{"the last good one is lost", "900 900l", daily, "12", ""},
		{"a bad Monday", "9 9 9 9 9 9 9 1 9 9 9", &registrypb.RetentionRule{Daily: 1, Weekly: 1}, "9b", ""},
		{"an empty first of the month", "0 900 900 900", &registrypb.RetentionRule{Daily: 1, Monthly: 1}, "24", ""},
		{"error text as the first version", "37 900 900 900", &registrypb.RetentionRule{Daily: 1, Yearly: 1}, "124", ""},
		{"a table is missing", "900 900 900t 900t", daily, "234", "34"},
		{"the table is back", "900 900t 900", daily, "3", ""},
		{"a lasting caveat", "900r 900r 900r", daily, "3", ""},
		{"a new caveat", "900 900 900r 900r 900r", daily, "25", ""},
		{"the first of the month has a caveat", "900r 900 900 900", &registrypb.RetentionRule{Daily: 1, Monthly: 1}, "124", ""},
		{"two agents", "900 800a 900 800a 800a", daily, "35", ""},
		{"the month of two agents", "900 800a 900 800a 900 800a", &registrypb.RetentionRule{Daily: 1, Monthly: 1}, "1256", ""},
		{"the smaller database of another agent", "900 37a 900", daily, "23", ""},
	} {
		var h History
		at := time.Date(2029, 1, 1, 4, 0, 0, 0, time.UTC)
		for i, word := range strings.Fields(tt.sizes) {
			size, _ := strconv.ParseUint(strings.TrimRight(word, "cfbpltra"), 10, 64)
			letter := word[len(word)-1]
			rec := &registrypb.Record{Number: string(letter), Version: uint64(i + 1), RegisteredAtMillis: at.UnixMilli()}
			if letter == 'b' || letter == 'p' {
				rec.BlockedAtMillis = 1
			}
			mark := map[byte]life.Event{'c': life.VersionConfirmed, 'f': life.ReloadFailed}[letter]
			v := Version{Record: rec, measured: letter != 'p', sizeBytes: size, mark: mark}
			v.caveats = map[byte][]string{'t': {"dump_rows"}, 'r': {"dump_rounded"}}[letter]
			if letter == 'a' {
				v.agent = "another"
			}
			h, at = append(h, v), at.AddDate(0, 0, 1)
		}
		h.judge()
		var kept, open string
		goes := h.Expirable(tt.rule, at.UnixMilli(), func(numbers ...string) bool { return numbers[0] == "l" })
		for _, v := range h {
			if !goes[v.Record.GetVersion()] {
				kept += fmt.Sprintf("%x", v.Record.GetVersion())
			}
		}
		found, _ := h.open()
		for _, v := range found {
			open += fmt.Sprintf("%x", v.Record.GetVersion())
		}
		if kept != tt.kept || open != tt.open {
			t.Errorf("%s: kept %q, open %q; want %q, %q", tt.name, kept, open, tt.kept, tt.open)
		}
	}
}
