package itemlist

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"dengbei/registry/item"
)

// A scan's row says what its author has changed, and which pages she had before her. docs/formats/submission.md has the syntax.

// Elements of a scan's metadata.
const (
	ScanModeElement     = "扫描方式"
	ScanReasonElement   = "扫描原因"
	ScanPositionElement = "页位置"
	ScanBaseElement     = "此前各页"
)

// The values of [ScanModeElement].
const (
	ScanReplaces     = "重新扫描"
	ScanAdds         = "补充扫描"
	ScanReplacesPage = "替换一页"
	ScanInsertsPage  = "插入一页"
	ScanRemovesPage  = "删除一页" // its only file is a note, and no page
	ScanUpdates      = "来源更新" // it has all files of an import's source, and staff's changes stay
)

// A scan with this element and value has taken over a change in an import's source.
const ScanOriginElement, ScanFromSource = "扫描来源", "导入来源的改动"

// ScanRow is what the metadata of a scan say.
type ScanRow struct {
	Mode       string
	Position   int // of the one page that it changes, from 1; else 0
	Reason     string
	FromSource bool

	// base has the keys of the pages that a change of one page was made to, or of the source's that staff have replaced as a whole. It is
	// nil if the row does not say.
	base []string
}

// Replaces reports whether the scan takes the place of all earlier files.
func (r ScanRow) Replaces() bool { return r.Mode == ScanReplaces }

// TakesAway reports whether it may take the place of any.
func (r ScanRow) TakesAway() bool {
	return slices.Contains([]string{ScanReplaces, ScanReplacesPage, ScanRemovesPage, ScanUpdates}, r.Mode)
}

// ReadScanRow reads the metadata of a scan.
func ReadScanRow(metadata []item.Element) (r ScanRow) {
	for _, x := range metadata {
		switch x.Name {
		case ScanModeElement:
			r.Mode = x.Value
		case ScanReasonElement:
			r.Reason = x.Value
		case ScanOriginElement:
			r.FromSource = x.Value == ScanFromSource
		case ScanPositionElement:
			r.Position, _ = strconv.Atoi(x.Value) // the centre has written it
		case ScanBaseElement:
			if r.base == nil {
				r.base = []string{}
			}
			r.base = append(r.base, strings.Fields(strings.TrimPrefix(x.Value, noPages))...)
		}
	}
	return r
}

// noPages is the [ScanBaseElement] of an item without files.
const noPages = "无"

// keysPerElement keeps a value below the limit of a cell.
const keysPerElement = 2000

// FormatScanBase returns the values of [ScanBaseElement] for some files in reading order.
func FormatScanBase(files []item.File) (values []string) {
	keys := keysOf(files)
	for from := 0; from == 0 || from < len(keys); from += keysPerElement {
		values = append(values, cmp.Or(strings.Join(keys[from:min(from+keysPerElement, len(keys))], " "), noPages))
	}
	return values
}

// keyOf tells a page from the others of its item. Names cannot, since a scan by staff has its own.
func keyOf(f item.File) string { return f.SHA256[:min(len(f.SHA256), 16)] }

func keysOf(files []item.File) []string {
	keys := make([]string, len(files))
	for i, f := range files {
		keys[i] = keyOf(f)
	}
	return keys
}

func inReadingOrder(files []item.File) []item.File {
	return item.InReadingOrder(files, item.File.FullPath)
}

// changeOne makes the change of one page to a list. pages are those of the scan.
func changeOne[T any](r ScanRow, list, pages []T) []T {
	from := min(max(r.Position-1, 0), len(list))
	to := min(from+1, len(list))
	switch r.Mode {
	case ScanInsertsPage:
		to = from
	case ScanRemovesPage:
		pages = nil
	}
	return slices.Concat(list[:from], pages, list[to:])
}
