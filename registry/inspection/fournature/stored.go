package fournature

import (
	"fmt"
	"io/fs"
	"strconv"
	"time"
)

// ErrUnreadable is matched by an error of reading a stored file of which no sound copy is left. To whoever reads a package by its form the
// file is not there.
var ErrUnreadable = fmt.Errorf("no sound copy of the file is left: %w", fs.ErrNotExist)

// Stored is what a centre knows about a record that it keeps, beside the record's files: the input of the items about repositories, copies
// and the registry. Whoever gives it has held the package's own lists of files to what its certificate commits to.
type Stored struct {
	Replaced int // files of the repository that were damaged, and replaced by sound copies while the record was read

	Destroyed int // files that left the record by order, with their items; the package does not describe them

	Copies, Wanted int // other centres that hold it, and how many are to

	LookedAt time.Time     // when it was last read, or stored
	Every    time.Duration // how often it is to be

	Catalogued bool // the catalogue leads to it
	Proven     bool // the registry's log has its leaf
	Reported   bool // the report of the inspection that it was registered with is there, as it was
}

// Reading says what s means for 1-14, 3-2 and of a package of one record.
func (s Stored) Reading(now time.Time) Reading {
	r := Reading{Tool: Tool{Name: "dengbei-stored", Version: "1"}, Items: []string{"1-14", "3-2", "X-8", "X-9", "X-10", "X-11"}}
	if s.Destroyed > 0 {
		r.Items = append(r.Items, "2-7")
		r.note(0, problem{item: "2-7", code: "destroyed_by_order", result: Pass, params: map[string]string{"count": strconv.Itoa(s.Destroyed)}})
	}
	for _, f := range []struct {
		is bool
		problem
	}{
		{!s.Catalogued, problem{item: "3-2", code: "not_catalogued", result: Warn}},
		{s.Replaced > 0, problem{item: "X-8", code: "blocks_replaced", result: Warn, params: map[string]string{"count": strconv.Itoa(s.Replaced)}}},
		{s.Copies < s.Wanted, problem{item: "X-9", code: "copies_missing", result: Warn,
			params: map[string]string{"actual": strconv.Itoa(s.Copies), "wanted": strconv.Itoa(s.Wanted)}}},
		{now.Sub(s.LookedAt) > s.Every+s.Every/4, problem{item: "X-10", code: "look_late", result: Warn,
			params: map[string]string{"day": s.LookedAt.UTC().Format(time.DateOnly)}}},
		{!s.Proven, problem{item: "X-11", code: "leaf_differs", result: Fail}},
		{!s.Reported, problem{item: "X-11", code: "report_lost", result: Warn}},
	} {
		if f.is {
			r.note(0, f.problem)
		}
	}
	return r
}
