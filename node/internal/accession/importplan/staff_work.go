package importplan

import (
	"slices"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/pagemerge"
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

// JudgeFiles compares the source's files with an item that staff have scanned.
func JudgeFiles(v *itemlist.Versions, files []item.File) FileVerdict {
	given, present, source := pagesOf(v.SourceFiles), digestsOf(v.Pages), pagesOf(files)
	switch merged, outcome := pagemerge.Merge(given, present, source); {
	case slices.Equal(source, given):
		return FilesStay
	case outcome != pagemerge.Clean, v.Undecided:
		return FilesConflict
	case slices.Equal(merged, source):
		return FilesAgree
	case slices.Equal(merged, present):
		return FilesStay
	}
	return FilesMerge
}

// GoesBack reports whether the source's files would bring back a page that an item has had before, or just the files that it has had.
func GoesBack(v *itemlist.Versions, files []item.File) bool {
	now := map[string]bool{}
	for _, f := range slices.Concat(v.SourceFiles, v.Pages) {
		now[f.SHA256] = true
	}
	isNew := map[string]bool{}
	for _, f := range files {
		isNew[f.SHA256] = !now[f.SHA256]
	}
	if slices.Equal(pagesOf(files), digestsOf(v.Pages)) { // only their names may change
		return false
	}

	// An older source lacks the pages that were added since, whatever has become of the others.
	samePaths := func(a, b item.File) bool { return a.Path == b.Path }
	hasFewer := len(files) < len(v.SourceFiles)
	for ; v != nil; v = v.Former {
		for _, had := range v.Files {
			hasOldPage := slices.ContainsFunc(had, func(f item.File) bool { return isNew[f.SHA256] })
			if hasOldPage || slices.Equal(pagesOf(had), pagesOf(files)) || hasFewer && slices.EqualFunc(had, files, samePaths) {
				return true
			}
		}
	}
	return false
}

// pagesOf returns the SHA-256 digests of some files in reading order.
func pagesOf(files []item.File) []string {
	return digestsOf(item.InReadingOrder(files, item.File.FullPath))
}

func digestsOf(files []item.File) (digests []string) {
	for _, f := range files {
		digests = append(digests, f.SHA256)
	}
	return digests
}
