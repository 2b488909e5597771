package itemlist

import (
	"slices"
	"strings"

	"dengbei/registry/item"
)

// copiedReason begins the reason of a scan that release 0.6 has copied for an item that came in again.
const copiedReason = "沿用原登记的扫描件 (carried over from) "

// passedTo leaves of the scans of earlier versions those that a version with some files still needs: the ones that staff have made, and
// whose pages its source has not taken in.
func (s itemScans) passedTo(files []item.File) itemScans {
	firstOwn := slices.IndexFunc(s.read, func(r Rendition) bool { return !r.Inherited })
	if firstOwn < 0 {
		firstOwn = len(s.read)
	}
	if firstOwn == 0 {
		return s
	}

	needed := neededBeside(files, s.read[:firstOwn])
	for _, r := range s.read[firstOwn:] {
		if !strings.HasPrefix(r.Reason, copiedReason) { // the copying did not finish, and the originals have all
			needed = append(needed, r)
		}
	}

	passed := itemScans{read: needed, unread: s.unread}
	for _, r := range s.read {
		if !slices.ContainsFunc(needed, func(other Rendition) bool { return other.ID == r.ID }) {
			passed.passedOver = append(passed.passedOver, r.Record.GetSeq())
		}
	}
	return passed
}

// NeededBeside returns those of the item's scans that would pass on to a version with some files.
func (c *Current) NeededBeside(files []item.File) Renditions {
	return neededBeside(files, c.Renditions.Scans())
}

func neededBeside(files []item.File, scans Renditions) Renditions {
	// A take-over was the source's word, like the version that follows it.
	for i, r := range slices.Backward(scans) {
		if r.FromSource {
			scans = scans[i+1:]
			break
		}
	}

	// So was the source's part of a merge, which may have been a mistake. The scans before it have all of staff's pages.
	scans = slices.DeleteFunc(slices.Clone(scans), func(r Rendition) bool {
		return r.MergedWith != nil && !SameContent(files, r.MergedWith) && !SameContent(files, r.Item.Files)
	})

	var present []item.File
	for i, r := range slices.Backward(scans) {
		if present = append(present, r.Item.Files...); !r.Replaces {
			continue
		}
		if !SameContent(files, r.Item.Files) && !SameContent(files, present) {
			return scans
		}
		scans = scans[i+1:]
		break
	}
	return slices.DeleteFunc(scans, func(r Rendition) bool { return hasAll(files, r.Item.Files) })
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

// SourceFiles returns those that the item's source gave last: the registered ones, or those of a take-over.
func (c *Current) SourceFiles() []item.File {
	for _, scan := range slices.Backward(c.Renditions.Scans()) {
		if scan.FromSource {
			return scan.Item.Files
		}
		if scan.MergedWith != nil && !scan.Inherited {
			return scan.MergedWith
		}
	}
	return c.Item.Files
}
