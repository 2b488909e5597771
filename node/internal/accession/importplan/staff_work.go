package importplan

import (
	"slices"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/nodepb"
	"dengbei/registry/item"
)

// A row can differ from its item because the source has changed, or because staff have changed the item. What the source gave last, in
// the import or in a take-over, tells the two apart.

// splitFields returns the differences that only the source has caused, and those in fields that staff have corrected. Of the latter it
// marks as conflicts the ones that the source has changed too.
func splitFields(v *itemlist.Versions, all []*nodepb.ImportFieldChange) (ofSource, ofStaff []*nodepb.ImportFieldChange) {
	for _, f := range all {
		given, correctedSince := lastGiven(v, f.GetName())
		if correctedSince && f.GetFrom() != given {
			f.Conflict = f.GetTo() != given
			ofStaff = append(ofStaff, f)
		} else {
			ofSource = append(ofSource, f)
		}
	}
	return ofSource, ofStaff
}

// lastGiven returns the value of an element that the source gave last, and whether staff have corrected it since.
func lastGiven(v *itemlist.Versions, name string) (value string, correctedSince bool) {
	value = joinedValue(elementsOf(v.First), name)
	for _, r := range v.Now.Revisions() {
		for _, c := range r.Changes {
			if c.Name != name {
				continue
			}
			if correctedSince = !r.FromSource; r.FromSource {
				value = c.To
			}
		}
	}
	return value, correctedSince
}

// HasConflict reports whether the source and staff have both changed one of some fields.
func HasConflict(fields []*nodepb.ImportFieldChange) bool {
	return slices.ContainsFunc(fields, (*nodepb.ImportFieldChange).GetConflict)
}

// FileVerdict says what becomes of the source's files for an item that staff have scanned.
type FileVerdict int

// The verdicts.
const (
	FilesStay     FileVerdict = iota // the source has no change that the item lacks
	FilesAgree                       // the source has all that staff have done, so its files can be taken over under its names
	FilesMerge                       // each has changed other pages
	FilesConflict                    // both have changed the same page
)

// JudgeFiles compares the SHA-256 digests of the source's files, in reading order, with an item that staff have scanned. With
// [FilesMerge] it returns those of the pages that the item should have.
func JudgeFiles(v *itemlist.Versions, source []string) (_ FileVerdict, merged []string) {
	given := digestsOf(item.InReadingOrder(v.SourceFiles, item.File.FullPath))
	var present []string
	for _, p := range v.Pages {
		present = append(present, p.SHA256)
	}
	switch {
	case slices.Equal(source, given):
		return FilesStay, nil
	case slices.Equal(source, present):
		return FilesAgree, nil
	}

	// This is how an officer settles a conflict: she gives the item the source's new pages herself.
	added, removed := without(source, given), without(given, source)
	hasAdded, hasRemoved := len(without(added, present)) == 0, len(without(removed, present)) == len(removed)
	if len(added)+len(removed) > 0 && hasAdded && hasRemoved {
		return FilesStay, nil
	}

	switch merged, ok := mergePages(given, present, source); {
	case !ok:
		return FilesConflict, nil
	case slices.Equal(merged, present):
		return FilesStay, nil
	case slices.Equal(merged, source):
		return FilesAgree, nil
	default:
		return FilesMerge, merged
	}
}

func digestsOf(files []item.File) (digests []string) {
	for _, f := range files {
		digests = append(digests, f.SHA256)
	}
	return digests
}

func without(all, some []string) []string {
	isAmong := map[string]bool{}
	for _, s := range some {
		isAmong[s] = true
	}
	return slices.DeleteFunc(slices.Clone(all), func(s string) bool { return isAmong[s] })
}
