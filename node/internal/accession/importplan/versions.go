package importplan

import (
	"slices"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/registry/intake"
	"dengbei/registry/item"
)

// A source that still has an earlier value of an item, or its earlier files, has not changed. It lags behind, and must not undo a correction.

// FilesLike returns the versions of the files that are as many and as large as those of a planned item, the newest first; or else the first.
func (it *Item) FilesLike(v *itemlist.Versions) (like [][]item.File) {
	for _, files := range slices.Backward(v.Files) {
		if uint64(len(files)) == it.count.GetFiles() && sizeOf(files) == it.count.GetSizeBytes() {
			like = append(like, files)
		}
	}
	if len(like) == 0 {
		return v.Files[:1]
	}
	return like
}

func sizeOf(files []item.File) (sizeBytes int64) {
	for _, f := range files {
		sizeBytes += f.SizeBytes
	}
	return sizeBytes
}

// hasFilesOf reports whether a row's files have the paths and the size of some version.
func (d *draft) hasFilesOf(v *itemlist.Versions) bool {
	return slices.ContainsFunc(v.Files, func(files []item.File) bool {
		var then identity
		for _, f := range files {
			then.addFile(f.Path, f.SizeBytes)
		}
		return then.paths == d.identity.paths && sizeOf(files) == d.sizeBytes
	})
}

// newFields returns the names of those in which a row has a value that the item has never had.
func (d *draft) newFields(v *itemlist.Versions, list *List) []string {
	fields := differingFields(d, v.Now, list)
	if !v.IsRevised() {
		return fields
	}

	row, first := valuesByName(d.metadata), valuesByName(elementsOf(v.First))
	had := map[string]bool{item.DigitisationElement: v.Scanned}
	for _, r := range v.Now.Revisions() {
		for _, c := range r.Changes {
			var before sum
			if c.From != "" {
				before = valuesByName([]intake.Element{{Name: c.Name, Value: c.From}})[c.Name]
			}
			had[c.Name] = had[c.Name] || before == row[c.Name]
		}
	}
	return slices.DeleteFunc(fields, func(name string) bool { return had[name] || row[name] == first[name] })
}
