package itemlist

import (
	"path"
	"slices"
	"strconv"
	"strings"

	"dengbei/registry/item"
)

// Rendition is the registered files of an item, or a new scan of it. Its entry has the files, their record, and an ID of its own.
type Rendition struct {
	*Entry
	Replaced bool // by a later scan

	// Of a scan:
	Replaces   bool // it takes the place of all earlier files, and else follows them
	Reason     string
	FromSource bool // see [ScanOriginElement]
	Inherited  bool // it was made for an earlier version of the item

	// MergedWith has the files of an import's source, if a take-over has merged these with staff's pages. Such a scan counts as staff's.
	MergedWith []item.File
}

// Renditions are those of one item, oldest first. The first is the registered one, even if that has no files.
type Renditions []Rendition

// Scans returns all but the registered one.
func (all Renditions) Scans() Renditions { return all[1:] }

// Present returns what the item consists of, in reading order. There is always one.
func (all Renditions) Present() (parts []*Entry) {
	for _, r := range all {
		if !r.Replaced {
			parts = append(parts, r.Entry)
		}
	}
	return parts
}

// Page is one of the files that an item consists of.
type Page struct {
	item.File
	Part *Entry // whose record has it
}

// Pages returns the present files in the order in which they are read.
func (all Renditions) Pages() (pages []Page) {
	for _, part := range all.Present() {
		for _, f := range item.InReadingOrder(part.Item.Files, item.File.FullPath) {
			pages = append(pages, Page{f, part})
		}
	}
	return pages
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
