package fournature

import (
	"slices"
	"strings"
)

// safeguards are the items that no scheme switches off for what a centre receives.
var safeguards = []string{"1-1b", "1-1c", "1-1d", "1-8", "3-8", "X-1", "X-2", "X-5"}

// runs reports whether an item is checked, although the scheme may not list it.
func (in *inspection) runs(item string) bool {
	switch {
	case in.scheme.lists(item):
		return true
	case in.p.Received:
		return slices.Contains(safeguards, item) || in.readerNeedsOfficer(item)
	}
	return item == "X-2" && in.scheme.Link != Preservation
}

// readerNeedsOfficer reports an item under which the reader of a package has found something that no policy accepts.
func (in *inspection) readerNeedsOfficer(item string) bool {
	return slices.ContainsFunc(in.p.Readings, func(r Reading) bool {
		return slices.ContainsFunc(r.Faults, func(f Fault) bool { return f.Item == item && f.Finding.needsOfficer() })
	})
}

func (s Scheme) lists(item string) bool {
	return slices.Contains(s.Blocking, item) || slices.Contains(s.Others, item)
}

// results returns those of the scheme's items, and of the other safeguards that have found something.
func (in *inspection) results() []ItemResult {
	all := []ItemResult{}
	for _, item := range Items() {
		if !in.runs(item.ID) {
			continue
		}

		res, listed := in.run(item, slices.Contains(in.scheme.Blocking, item.ID)), in.scheme.lists(item.ID)
		if !listed {
			res.askAboutFailures()
		}
		if in.p.Received && res.Result == Open && (item.ID == "1-8" || item.ID == "X-1") {
			res.Blocking = true
		}
		if listed || res.Blocking || res.doubted() || res.leavesScans() {
			all = append(all, res)
		}
	}
	return all
}

// askAboutFailures leaves them to an officer, since the centre has not chosen to refuse for this item.
func (i *ItemResult) askAboutFailures() {
	if i.Result != Fail {
		return
	}

	i.Result, i.Blocking = Open, true
	for n := range i.Findings {
		if i.Findings[n].Result == Fail {
			i.Findings[n].Result = Open
		}
	}
}

// needsOfficer reports a warning that no policy accepts, other than one about a signature.
func (f Finding) needsOfficer() bool {
	codes := []string{"retention_code", codeRefused, "stream_unmarked", "dump_cut", "dump_failed", "dump_unproven", "catalogue_unread"}
	return slices.Contains(codes, f.Code) || strings.HasPrefix(f.Code, "mapping_missing")
}

// outranksWarnings reports a finding that takes the place of a warning in a full list.
func (f Finding) outranksWarnings() bool {
	return f.Result == Fail || f.Code == codeInUse || f.needsOfficer()
}

func (i *ItemResult) doubted() bool {
	return i.doubtsSignature() || slices.ContainsFunc(i.Findings, Finding.needsOfficer)
}

func (i *ItemResult) doubtsSignature() bool {
	return slices.Contains([]string{"1-1b", "1-1c", "1-1d"}, i.ID) && (i.Result == Warn || i.Result == Open && i.warns())
}
