package itemlist

import (
	"cmp"
	"path"
	"slices"
	"strconv"
	"strings"

	"dengbei/registry/item"
)

// Rendition is the registered files of an item, or a new scan of it. Its entry has the files, their record, and an ID of its own.
type Rendition struct {
	*Entry
	Replaced bool // in all its files

	// Of a scan:
	ScanRow
	Inherited bool // it was made for an earlier version of the item

	positions map[item.File]int // of the files that the item consists of; nil for an item without scans
}

// PositionOf returns the place of one of its files among the item's pages, from 1. It is 0 for any other, and in an item without scans.
func (r Rendition) PositionOf(f item.File) int { return r.positions[f] }

// ReplacedFiles returns those that the item no longer consists of.
func (r Rendition) ReplacedFiles() []item.File {
	if r.positions == nil || r.Mode == ScanRemovesPage {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(r.Item.Files), func(f item.File) bool { return r.positions[f] != 0 })
}

// HasReplaced reports whether there are any, or a scan has taken the place of an entry without files.
func (r Rendition) HasReplaced() bool { return r.Replaced || len(r.ReplacedFiles()) > 0 }

// lacksBase reports a scan of the whole item that a release up to 0.6 has registered.
func (r Rendition) lacksBase() bool { return r.Replaces() && !r.FromSource && r.base == nil }

// part returns its entry with only the files that the item consists of.
func (r Rendition) part() *Entry {
	if r.positions == nil || len(r.positions) == len(r.Item.Files) {
		return r.Entry
	}
	return r.withFiles(slices.DeleteFunc(slices.Clone(r.Item.Files), func(f item.File) bool { return r.positions[f] == 0 }))
}

func (e Entry) withFiles(files []item.File) *Entry {
	it := *e.Item
	it.Files, e.Item = files, &it
	return &e
}

// Renditions are those of one item, oldest first. The first is the registered one, even if that has no files.
type Renditions []Rendition

// Scans returns all but the registered one.
func (all Renditions) Scans() Renditions { return all[1:] }

// Present returns what the item consists of, in the order of their first pages. There is always one. An entry has only its present files.
func (all Renditions) Present() (parts []*Entry) {
	if len(all) == 1 {
		return []*Entry{all[0].Entry}
	}
	if len(all[0].Item.Files) == 0 && !all[0].Replaced {
		parts = append(parts, all[0].Entry)
	}

	for _, p := range all.Pages() {
		if !slices.Contains(parts, p.Part) {
			parts = append(parts, p.Part)
		}
	}
	if len(parts) == 0 {
		return []*Entry{all[0].part()}
	}
	return parts
}

// Page is one of the files that an item consists of.
type Page struct {
	item.File
	Part     *Entry // whose record has it
	Position int    // from 1
}

// Alone returns its part with no other file.
func (p Page) Alone() *Entry { return p.Part.withFiles([]item.File{p.File}) }

// Pages returns the present files in the order in which they are read.
func (all Renditions) Pages() (pages []Page) {
	for _, r := range all {
		part := r.part()
		for i, f := range inReadingOrder(part.Item.Files) {
			pages = append(pages, Page{f, part, cmp.Or(r.positions[f], i+1)})
		}
	}
	slices.SortFunc(pages, func(a, b Page) int { return a.Position - b.Position })
	return pages
}

// Files returns those of [Renditions.Pages].
func (all Renditions) Files() (files []item.File) {
	for _, p := range all.Pages() {
		files = append(files, p.File)
	}
	return files
}

// IsRearranged reports whether the pages are other than whole renditions, one after the other.
func (all Renditions) IsRearranged() bool {
	if len(all) == 1 {
		return false
	}

	var inSequence []item.File
	for _, r := range all {
		if len(r.positions) > 0 {
			inSequence = append(inSequence, inReadingOrder(r.Item.Files)...)
		}
	}
	return !slices.Equal(inSequence, all.Files())
}

// PageFormat is a kind of file in which an item's pages may have been delivered once more. A reader is shown the lowest.
type PageFormat int

// The formats. Files of no such format never repeat others.
const (
	NoPageFormat PageFormat = iota
	FormatPDF
	FormatJPEG
	FormatTIFF
)

// PageFormatOf goes by a file's name, as an import does when it counts pages.
func PageFormatOf(f item.File) PageFormat {
	switch strings.ToLower(path.Ext(f.Path)) {
	case ".pdf":
		return FormatPDF
	case ".jpg", ".jpeg":
		return FormatJPEG
	case ".tif", ".tiff":
		return FormatTIFF
	}
	return NoPageFormat
}

// StatedPages returns the 页数 of an entry, or 0.
func (e *Entry) StatedPages() int {
	at := slices.IndexFunc(e.Item.Metadata, func(x item.Element) bool { return x.Name == "页数" })
	if at < 0 {
		return 0
	}
	stated, _ := strconv.Atoi(strings.TrimSpace(e.Item.Metadata[at].Value)) // 0 if it is no number
	return stated
}

// SamePages returns the formats that each have all pages of an entry, given how many each has. That is known only if the catalogue states
// the number: two formats with equally many pages may be a letter and its enclosure.
func (e *Entry) SamePages(pages map[PageFormat]int) (same []PageFormat) {
	stated := e.StatedPages()
	for _, format := range []PageFormat{FormatPDF, FormatJPEG, FormatTIFF} {
		if stated > 0 && pages[format] == stated {
			same = append(same, format)
		}
	}
	return same
}
