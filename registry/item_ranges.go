package registry

import (
	"cmp"
	"slices"
	"sort"

	"dengbei/registry/registrypb"
)

// RangesOf returns the ranges of some ascending ordinals.
func RangesOf(ordinals []int) (ranges []*registrypb.ItemRange) {
	for _, ordinal := range ordinals {
		if n := len(ranges); n > 0 && uint32(ordinal)-ranges[n-1].GetLast() <= 1 {
			ranges[n-1].Last = uint32(ordinal)
		} else {
			ranges = append(ranges, &registrypb.ItemRange{First: uint32(ordinal), Last: uint32(ordinal)})
		}
	}
	return ranges
}

// InRanges reports whether one of some ascending ranges has an ordinal.
func InRanges(ranges []*registrypb.ItemRange, ordinal int) bool {
	at := sort.Search(len(ranges), func(i int) bool { return int64(ranges[i].GetLast()) >= int64(ordinal) })
	return at < len(ranges) && int64(ranges[at].GetFirst()) <= int64(ordinal)
}

func areAscendingAndApart(ranges []*registrypb.ItemRange) bool {
	var last uint32
	for _, x := range ranges {
		if x.GetFirst() <= last || x.GetLast() < x.GetFirst() {
			return false
		}
		last = x.GetLast()
	}
	return true
}

// withRanges returns the ordinals that are in either.
func withRanges(ranges, more []*registrypb.ItemRange) []*registrypb.ItemRange {
	all := slices.Concat(ranges, withoutRanges(more, ranges))
	slices.SortFunc(all, func(a, b *registrypb.ItemRange) int { return cmp.Compare(a.GetFirst(), b.GetFirst()) })
	return all
}

// withoutRanges returns the ordinals that are in ranges and not in gone.
func withoutRanges(ranges, gone []*registrypb.ItemRange) (rest []*registrypb.ItemRange) {
	for _, x := range ranges {
		next := uint64(x.GetFirst()) // it may pass the highest ordinal
		for len(gone) > 0 && gone[0].GetFirst() <= x.GetLast() {
			cut := gone[0]
			if uint64(cut.GetFirst()) > next {
				rest = append(rest, &registrypb.ItemRange{First: uint32(next), Last: cut.GetFirst() - 1})
			}
			next = max(next, uint64(cut.GetLast())+1)
			if cut.GetLast() > x.GetLast() { // it reaches into later ranges
				break
			}
			gone = gone[1:]
		}
		if next <= uint64(x.GetLast()) {
			rest = append(rest, &registrypb.ItemRange{First: uint32(next), Last: x.GetLast()})
		}
	}
	return rest
}
