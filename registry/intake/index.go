package intake

import (
	"maps"
	"slices"
	"sort"

	"dengbei/chunkstore/digest"
)

// index has the summaries of all submissions that a centre ever got. What is asked all the time does not depend on how many those are.
type index struct {
	settled   settled
	byID      map[digest.Digest]*Summary // all others
	unsettled map[digest.Digest]*Summary // all but those that are registered and freed
	corrected map[correction]bool
	stuck     map[digest.Digest]bool // freed, but the payload could not be removed: they are listed as unfreed
	order     []*Summary             // by place; nil until somebody needs it, so that filling the index sorts once
}

// correction is a unit's word that it has corrected a submission. It counts only if that one is the unit's own.
type correction struct {
	of digest.Digest
	by string
}

func newIndex() index {
	return index{byID: map[digest.Digest]*Summary{}, unsettled: map[digest.Digest]*Summary{}, corrected: map[correction]bool{},
		stuck: map[digest.Digest]bool{}, settled: settled{byID: map[shortID]*summaryRow{}, files: map[string][]summaryRow{}}}
}

func byPlace(a, b *Summary) int { return a.Place().Compare(b.Place()) }

func (x *index) get(id digest.Digest) (Summary, bool) {
	if s := x.byID[id]; s != nil {
		return *s, true
	}
	if r := x.settled.find(id); r != nil {
		return r.summary(), true
	}
	return Summary{}, false
}

// allFreed returns the freed submissions that are in no summary file, by place, if there are at least so many.
func (x *index) allFreed(atLeast int) (all []*Summary) {
	for _, s := range x.byID {
		if s.Freed {
			all = append(all, s)
		}
	}
	if len(all) < atLeast {
		return nil
	}
	slices.SortFunc(all, byPlace)
	return all
}

// unchanged returns those of some summaries that the index still has.
func (x *index) unchanged(all []*Summary) []*Summary {
	return slices.DeleteFunc(all, func(s *Summary) bool { return x.byID[s.ID] != s })
}

// addSettled enters a summary file.
func (x *index) addSettled(file string, rows []summaryRow) {
	x.settled.add(file, rows)
	for i := range rows {
		if corrects := rows[i].label.Corrects; !corrects.IsZero() {
			x.corrected[correction{corrects, rows[i].label.Registrant}] = true
		}
		if len(x.byID) > 0 {
			id := rows[i].summary().ID
			delete(x.byID, id)
			delete(x.unsettled, id)
		}
	}
	x.order = nil
}

// freed notes whether the payload of a submission is really gone.
func (x *index) freed(id digest.Digest, gone bool) {
	if x.stuck[id] = true; gone {
		delete(x.stuck, id)
	}
	s := *x.byID[id]
	s.Freed = true
	x.put(s)
}

func (x *index) put(s Summary) {
	s.Freed = s.Freed && !x.stuck[s.ID]
	if x.order != nil {
		if old := x.byID[s.ID]; old != nil {
			i, _ := slices.BinarySearchFunc(x.order, old, byPlace)
			x.order = slices.Delete(x.order, i, i+1)
		}
		i, _ := slices.BinarySearchFunc(x.order, &s, byPlace) // near the end
		x.order = slices.Insert(x.order, i, &s)
	}
	x.byID[s.ID], x.unsettled[s.ID], x.corrected[correction{s.Corrects, s.Registrant}] = &s, &s, true
	if s.Phase == Registered && s.Freed {
		delete(x.unsettled, s.ID)
	}
}

func (x *index) list(f Filter) []Summary {
	out := x.listRecent(f)
	recent := len(out)
	x.settled.each(&f, func(s *Summary) bool {
		if x.selects(&f, s) {
			out = append(out, *s)
		}
		return f.Limit == 0 || len(out)-recent < f.Limit
	})
	if len(out) == recent {
		return out
	}
	slices.SortFunc(out, func(a, b Summary) int { return byPlace(&a, &b) })
	if f.NewestFirst {
		slices.Reverse(out)
	}
	if f.Limit > 0 {
		out = out[:min(len(out), f.Limit)]
	}
	return out
}

func (x *index) count(f Filter) map[string]int {
	f.Limit = 0
	counts := map[string]int{}
	for _, s := range x.listRecent(f) {
		counts[s.Registrant]++
	}
	x.settled.each(&f, func(s *Summary) bool {
		if x.selects(&f, s) {
			counts[s.Registrant]++
		}
		return true
	})
	return counts
}

func (x *index) selects(f *Filter, s *Summary) bool {
	return f.match(s) && !(f.Uncorrected && x.corrected[correction{s.ID, s.Registrant}])
}

// listRecent is list without what is in summary files.
func (x *index) listRecent(f Filter) (out []Summary) {
	var from []*Summary
	if f.Unfreed || f.Phases != nil && !slices.Contains(f.Phases, Registered) {
		for _, s := range x.unsettled {
			if f.match(s) {
				from = append(from, s)
			}
		}
		slices.SortFunc(from, byPlace)
	} else {
		if x.order == nil {
			x.order = slices.SortedFunc(maps.Values(x.byID), byPlace)
		}
		from = x.order
	}
	at := func(i int) *Summary { return from[i] }
	if f.NewestFirst {
		at = func(i int) *Summary { return from[len(from)-1-i] }
	}
	for i := sort.Search(len(from), func(i int) bool { return f.behind(at(i)) }); i < len(from) && (f.Limit == 0 || len(out) < f.Limit); i++ {
		if s := at(i); x.selects(&f, s) {
			out = append(out, *s)
		}
	}
	return out
}

func (f *Filter) behind(s *Summary) bool {
	order := f.After.Compare(s.Place())
	return f.After.ID.IsZero() || order != 0 && order > 0 == f.NewestFirst
}
