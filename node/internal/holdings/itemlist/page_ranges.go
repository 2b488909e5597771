package itemlist

import (
	"cmp"
	"context"
	"regexp"
	"strings"

	"dengbei/registry/item"
	"dengbei/registry/registrypb"
	"dengbei/registry/text/typed"
)

// StatedPages are the numbers of pages that a catalogue gives, each 0 if it gives none.
type StatedPages struct {
	first  int // 页号
	count  int // 页数
	span   int // from its first page to its last
	volume int // of its whole volume

	confirmed bool // staff have compared the volume with its scans
}

var pageSpan = regexp.MustCompile(`([0-9]+)(?:[页张]?[-~至到]+[第Pp]?([0-9]+))?`)

// StatedPages goes by the registered rows, which the import has compared with the files. Nobody compares a correction.
func (l *Lists) StatedPages(ctx context.Context, rec *registrypb.Record) (map[int]StatedPages, error) {
	all := map[int]StatedPages{}
	return all, l.EachRegistered(ctx, rec, func(id item.ID, it *item.Item) error {
		all[id.Ordinal] = statedPagesOf(it)
		return nil
	})
}

func statedPagesOf(it *item.Item) (p StatedPages) {
	number := func(text string) int {
		if n, ok := typed.ParseCount(text); ok {
			return int(n)
		}
		return 0
	}

	var first, last int
	for _, e := range it.Metadata {
		switch {
		case e.Name == "页数":
			p.count = number(e.Value)
		case e.Name == "案卷级页数":
			p.volume = cmp.Or(p.volume, number(e.Value))
		case e.Name == "页号":
			if ends := pageSpan.FindStringSubmatch(typed.Code(e.Value)); ends != nil {
				first, last = number(ends[1]), cmp.Or(number(ends[2]), last)
			}
		case e.Name == PageCheckElement:
			p.confirmed = e.Value == PagesConfirmed
		case NamesVolumePages(strings.TrimPrefix(e.Name, "案卷级")):
			p.volume = cmp.Or(number(e.Value), p.volume)
		case NamesLastPage(e.Name):
			last = cmp.Or(last, number(e.Value))
		}
	}

	if p.first = first; first > 0 && last > 0 {
		p.span = last - first + 1
	}
	return p
}

// RangesChecked reports whether the catalogue or staff say where the last item of a file ends, and no row contradicts its range.
// Otherwise that item has got whatever pages were left, and a scanned cover may have shifted all ranges.
func RangesChecked(holders Holders, stated map[int]StatedPages) bool {
	total, last := 0, holders[0]
	for _, h := range holders {
		p, pages := stated[h.Ordinal], h.Last-h.First+1
		if p.count != 0 && p.count != pages || p.span != 0 && p.span != pages {
			return false
		}
		if total = cmp.Or(total, p.volume); h.First >= last.First {
			last = h
		}
	}

	p := stated[last.Ordinal]
	return p.confirmed || p.count != 0 || p.span != 0 || total == last.Last-last.Leaves.Before
}
