package itemlist

import (
	"fmt"
	"slices"
	"strings"

	"dengbei/registry/item"
)

// An export has a shared file for its other items, although a new scan has replaced the pages of one. Their rows say so, and at the
// centre that imports them these pages have a [Holder] that is no item.

// ReplacedPagesElement has ranges of pages, or [item.UnknownPages], separated by 、.
const ReplacedPagesElement = "共用文件中已被替换的页"

// firstReplaced is above the ordinal of any item.
const firstReplaced = 1 << 30

// IsReplacedElsewhere reports whether a holder stands for such pages.
func (h Holder) IsReplacedElsewhere() bool { return h.Ordinal >= firstReplaced }

// replacedPages has the ranges by the path of a file.
type replacedPages map[string][]string

func (p replacedPages) add(files []item.File, pages string) {
	for _, f := range files {
		if !slices.Contains(p[f.FullPath()], pages) {
			p[f.FullPath()] = append(p[f.FullPath()], pages)
		}
	}
}

func (p replacedPages) note(it *item.Item) {
	for _, e := range it.Metadata {
		if e.Name != ReplacedPagesElement {
			continue
		}
		for pages := range strings.SplitSeq(e.Value, "、") {
			p.add(it.Files, pages)
		}
	}
}

// addTo takes the first holder of each file, since that may be its only item.
func (p replacedPages) addTo(shared Sharing, first map[string]Holder) {
	for path, ranges := range p {
		if shared[path] == nil {
			shared[path] = Holders{first[path]}
		}
		for i, pages := range ranges {
			h := Holder{Ordinal: firstReplaced + i}
			h.First, h.Last = parsePages(pages)
			shared[path] = append(shared[path], h)
		}
	}
}

// MarkReplacedPages adds [ReplacedPagesElement] to the descriptions of those items of a record that share a file with a replaced one.
func MarkReplacedPages(items []*Current) {
	replaced := replacedPages{}
	for _, c := range items {
		pages := item.UnknownPages
		if h := holderOf(c.ID.Ordinal, c.Item); h.Last != 0 {
			pages = fmt.Sprintf("%d-%d", h.First, h.Last)
		}
		replaced.add(c.Renditions[0].ReplacedFiles(), pages)
	}

	for _, c := range items {
		var ranges []string
		for _, f := range c.Renditions[0].part().Item.Files {
			ranges = append(ranges, replaced[f.FullPath()]...)
		}
		if len(ranges) > 0 {
			mark := item.Element{Name: ReplacedPagesElement, Value: strings.Join(slices.Compact(ranges), "、")}
			c.Description.Metadata = append(slices.Clone(c.Description.Metadata), mark)
		}
	}
}
