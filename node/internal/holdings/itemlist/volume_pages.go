package itemlist

import (
	"slices"

	"dengbei/registry/text/typed"
)

// Elements that an import gives to items which share files of their volume. docs/formats/items.md specifies them.
const (
	// LeavesElement has the [typed.Leaves] of the volume's document, which are in no item's range.
	LeavesElement = "案卷级未编页"

	// PageCheckElement has the value [PagesConfirmed] if staff have compared the volume's pages with its scans.
	PageCheckElement = "案卷级页码核对"
	PagesConfirmed   = "人工确认"
)

// These columns are kept under their headings, as releases up to 0.5 have registered them.
var (
	volumePagesHeadings = []string{"卷内页数", "卷内总页数", "卷内文件页数", "卷内张数", "案卷页数", "案卷总页数", "本卷页数", "卷页数", "jnys", "ajys"}
	lastPageHeadings    = []string{"止页号", "止页", "终止页", "终止页号", "截止页", "截止页号", "结束页", "结束页号", "尾页号", "末页号", "止张号", "zzyh"}
)

// NamesVolumePages reports a heading for the numbered pages of a whole volume.
func NamesVolumePages(heading string) bool {
	return slices.Contains(volumePagesHeadings, typed.Heading(heading))
}

// NamesLastPage reports a heading for the page of its volume on which an item ends.
func NamesLastPage(heading string) bool {
	return slices.Contains(lastPageHeadings, typed.Heading(heading))
}
