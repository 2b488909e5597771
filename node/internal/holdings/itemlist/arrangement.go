package itemlist

import (
	"slices"
	"strings"

	"dengbei/node/internal/holdings/pagemerge"
	"dengbei/registry/item"
)

// No scan has a copy of the pages that it leaves alone. An item's pages are worked out whenever it is read: the scans in force are applied,
// oldest first, to the files of its version. A scan that was made for other pages than it meets, as after an amendment or the
// cancellation of an earlier scan, is merged with them.

// leaf is a file of one of an item's renditions.
type leaf struct {
	part int // index of the rendition
	item.File
}

// arrangement is an item's pages after some of its renditions.
type arrangement struct {
	all     Renditions
	pages   []leaf
	source  int // the rendition with the source's last word
	outcome pagemerge.Outcome
	needed  int // the first scan that the source has not taken in
}

// arrange returns the renditions of a version, and how well its scans fit its files.
func arrange(e *Entry, scans Renditions) (Renditions, pagemerge.Outcome) {
	a := arrangement{all: append(Renditions{{Entry: e}}, withoutCopies(scans)...)}
	if len(a.all) == 1 {
		return a.all, pagemerge.Clean
	}

	a.pages = a.leavesOf(0)
	for part := 1; part < len(a.all); part++ {
		a.apply(part)
	}
	return a.renditions(), a.outcome
}

// copiedReason begins the reason of a scan that release 0.6 has copied for an item that came in again.
const copiedReason = "沿用原登记的扫描件 (carried over from) "

// withoutCopies drops these if their originals count, since the copying did not finish.
func withoutCopies(scans Renditions) Renditions {
	if len(scans) == 0 || !scans[0].Inherited {
		return scans
	}
	return slices.DeleteFunc(slices.Clone(scans), func(r Rendition) bool { return !r.Inherited && strings.HasPrefix(r.Reason, copiedReason) })
}

func (a *arrangement) leavesOf(part int) (leaves []leaf) {
	for _, f := range inReadingOrder(a.all[part].Item.Files) {
		leaves = append(leaves, leaf{part, f})
	}
	return leaves
}

func keysOfLeaves(leaves []leaf) (keys []string) {
	for _, l := range leaves {
		keys = append(keys, keyOf(l.File))
	}
	return keys
}

func (a *arrangement) apply(part int) {
	scan, own := a.all[part], a.leavesOf(part)
	switch {
	case scan.FromSource:
		a.takeOver(part)
	case scan.Replaces():
		a.replaceAll(part)
	case scan.Position != 0 && slices.Equal(scan.base, keysOfLeaves(a.pages)):
		// Its author had these very pages before her, so she has settled what was in doubt.
		a.pages, a.outcome = changeOne(scan.ScanRow, a.pages, own), pagemerge.Clean
	case scan.Position != 0:
		a.merge(scan.base, changeOne(scan.ScanRow, scan.base, keysOfLeaves(own)), own, a.pages)
	case scan.Inherited:
		present := keysOfLeaves(a.pages)
		isTakenIn := func(l leaf) bool { return slices.Contains(present, keyOf(l.File)) }
		a.pages = append(a.pages, slices.DeleteFunc(own, isTakenIn)...)
	default:
		a.pages = append(a.pages, own...)
	}
}

// takeOver applies a scan with the source's files. That of an earlier version is outdated by the files of this one.
func (a *arrangement) takeOver(part int) {
	scan, last := a.all[part], a.source
	if !scan.Inherited {
		a.source = part
	}

	switch {
	case scan.Replaces(): // the source had all that staff had done
		a.pages, a.outcome = a.leavesOf(a.source), pagemerge.Clean
		if scan.Inherited {
			a.needed = part
		}
	case !scan.Inherited:
		a.merge(keysOfLeaves(a.leavesOf(last)), keysOfLeaves(a.pages), a.pages, a.leavesOf(part))
	}
}

// replaceAll applies a scan that staff have made of the whole item.
func (a *arrangement) replaceAll(part int) {
	scan, own := a.all[part], a.leavesOf(part)
	a.pages, a.outcome = own, pagemerge.Clean
	if !scan.Inherited {
		return
	}

	given := a.leavesOf(a.source)
	if a.merge(scan.base, keysOfLeaves(own), own, given); slices.Equal(a.pages, given) {
		a.needed = part + 1
	}
}

// merge gives the item the pages that staff and the source have made of a base. Where both have a page, the source's file counts.
func (a *arrangement) merge(base, staff []string, ofStaff, ofSource []leaf) {
	merged, outcome := pagemerge.Merge(base, staff, keysOfLeaves(ofSource))
	free := map[string][]leaf{}
	for _, l := range slices.Concat(ofSource, ofStaff) {
		free[keyOf(l.File)] = append(free[keyOf(l.File)], l)
	}

	a.pages, a.outcome = nil, max(a.outcome, outcome)
	for _, key := range merged {
		if leaves := free[key]; len(leaves) > 0 {
			a.pages, free[key] = append(a.pages, leaves[0]), leaves[1:]
		}
	}
}

// renditions gives each the positions of its files, and leaves out those scans of earlier versions that this one does without.
func (a *arrangement) renditions() (kept Renditions) {
	for i := range a.all {
		a.all[i].positions = map[item.File]int{}
	}
	for i, l := range a.pages {
		a.all[l.part].positions[l.File] = i + 1
	}

	for i, r := range a.all {
		isUnused := len(r.positions) == 0 && r.Mode != ScanRemovesPage
		isTakenIn := i < a.needed || isUnused && hasAll(a.all[0].Item.Files, r.Item.Files)
		if r.Inherited && (r.FromSource || isTakenIn) {
			continue
		}

		r.Replaced = isUnused && (len(r.Item.Files) > 0 || slices.ContainsFunc(a.all[i+1:], Rendition.Replaces))
		kept = append(kept, r)
	}
	return kept
}

func hasAll(files, some []item.File) bool {
	sums := map[string]bool{}
	for _, f := range files {
		sums[f.SHA256] = true
	}
	return !slices.ContainsFunc(some, func(f item.File) bool { return !sums[f.SHA256] })
}

// SameContent reports whether two sets of files have the same digests, whatever their names.
func SameContent(a, b []item.File) bool { return hasAll(a, b) && hasAll(b, a) }

// Beside returns those of the item's scans that would pass on to a version with some files, and how well they would fit these.
func (c *Current) Beside(files []item.File) (Renditions, pagemerge.Outcome) {
	scans := slices.Clone(withoutCopies(c.scans.read))
	for i := range scans {
		if r := &scans[i]; !r.Inherited && r.lacksBase() {
			r.base = keysOf(inReadingOrder(c.Item.Files))
		}
		scans[i].Inherited = true
	}

	all, outcome := arrange(c.withFiles(files), scans)
	return all.Scans(), outcome
}

// SourceFiles returns those that the item's source gave last: the registered ones, or those of a take-over.
func (c *Current) SourceFiles() []item.File {
	for _, scan := range slices.Backward(c.Renditions.Scans()) {
		if scan.FromSource {
			return scan.Item.Files
		}
	}
	return c.Item.Files
}
