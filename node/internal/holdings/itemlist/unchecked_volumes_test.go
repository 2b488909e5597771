package itemlist

import (
	"fmt"
	"strings"
	"testing"

	"dengbei/registry/item"
)

func TestUncheckedVolumes(t *testing.T) {
	for _, tt := range []struct{ name, rows, want string }{ // a row has its code, its 页号, its shared pages and its files
		{"two documents", "A-1 1 1-2 a.pdf; A-2 3 3-4 a.pdf; B-1 1 1-2 b.pdf; B-2 3-4 3-4 b.pdf", "[[1 2]]"},
		{"a page that two items share", "A-1 1-2 1-2 1.jpg 2.jpg; A-2 2 2-2 2.jpg; A-3 3 - 3.jpg", "[[1 2 3]]"},
		{"two volumes in one folder", "A-1 1 - a1.jpg a2.jpg; A-2 3 - a3.jpg; B-1 1 - b1.jpg; B-2 2 - b2.jpg", "[[1 2] [3 4]]"},
		{"more scans than pages", "A-1 1 - 1.jpg; A-2 2-2 - 2.jpg 3.jpg", "[[1 2]]"},
		{"a document for each item", "A-1 1 - x.pdf; A-2 5 - y.pdf", "[]"},
		{"scans with the item's code", "A-1 1 - A-1_1.jpg A-1_2.jpg; A-2 3 - A-2_1.jpg", "[]"},
	} {
		if got := fmt.Sprint(pagedRows(tt.rows).unchecked()); got != tt.want {
			t.Errorf("%s: %s; want %s", tt.name, got, tt.want)
		}
	}
}

func TestItemsBesideAGap(t *testing.T) {
	for _, tt := range []struct{ name, rows, want string }{
		{"the first item is gone", "A-2 3 - A/3.jpg A/4.jpg; B-1 1 - B/1.jpg; B-2 2 - B/2.jpg", "[1]"},
		{"one in the middle is gone", "A-1 1 - A/1.jpg; A-3 4 - A/4.jpg", "[1 2]"},
		{"the last row says where it ends", "A-2 3-4 - A/3.jpg A/4.jpg", "[]"},
		{"a folder for each item", "A-1 1 - A/1/1.jpg; A-3 5 - A/3/1.jpg A/3/2.jpg", "[]"},
		{"a document for each item", "A-1 1 - A/x.pdf; A-2 5 - A/y.pdf", "[]"},
		{"scans with the item's code", "A-2 3 - A/A-2_1.jpg A/A-2_2.jpg", "[]"},
	} {
		if got := fmt.Sprint(pagedRows(tt.rows).besideGaps()); got != tt.want {
			t.Errorf("%s: %s; want %s", tt.name, got, tt.want)
		}
	}
}

func pagedRows(rows string) pagedItems {
	var all pagedItems
	for n, row := range strings.Split(rows, ";") {
		cells := strings.Fields(row)
		it := &item.Item{Code: cells[0], Metadata: []item.Element{{Name: "页号", Value: cells[1]}, {Name: item.SharedPagesElement, Value: cells[2]}}}
		for _, path := range cells[3:] {
			it.Files = append(it.Files, item.File{Path: path})
		}
		all.add(n+1, it)
	}
	return all
}
