package retrieval

import (
	"context"
	"regexp"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
	"dengbei/registry/typed"
)

// statedPages are the numbers of pages that a catalogue gives, each 0 if it gives none.
type statedPages struct {
	count  int // 页数
	span   int // a range under 页号
	volume int // 页数 in the row of the item's volume
}

var pageSpan = regexp.MustCompile(`([0-9]+)[页张]?[-~至到]+[第Pp]?([0-9]+)`)

// readStatedPages goes by the registered rows, which the import has compared with the files. Nobody compares a correction.
func (s *Service) readStatedPages(ctx context.Context, rec *registrypb.Record) (map[int]statedPages, error) {
	all := map[int]statedPages{}
	return all, s.lists.EachRegistered(ctx, rec, func(id item.ID, it *item.Item) error {
		all[id.Ordinal] = statedPagesOf(it)
		return nil
	})
}

func statedPagesOf(it *item.Item) (p statedPages) {
	number := func(text string) int {
		if n, ok := typed.ParseCount(text); ok {
			return int(n)
		}
		return 0
	}

	for _, e := range it.Metadata {
		switch e.Name {
		case "页数":
			p.count = number(e.Value)
		case "案卷级页数":
			p.volume = number(e.Value)
		case "页号":
			if ends := pageSpan.FindStringSubmatch(typed.Code(e.Value)); ends != nil {
				p.span = number(ends[2]) - number(ends[1]) + 1
			}
		}
	}
	return p
}

// rangesChecked reports whether the catalogue says where the last item of a file ends, and contradicts no range. Otherwise that item has
// got whatever pages were left, and a scanned cover may have shifted all ranges.
func rangesChecked(holders itemlist.Holders, stated map[int]statedPages) bool {
	total, last := holders.Pages(), holders[0]
	for _, h := range holders {
		p, pages := stated[h.Ordinal], h.Last-h.First+1
		if p.count != 0 && p.count != pages || p.span != 0 && p.span != pages {
			return false
		}
		if h.First >= last.First {
			last = h
		}
	}

	p := stated[last.Ordinal]
	return p.count != 0 || p.span != 0 || p.volume == total
}
