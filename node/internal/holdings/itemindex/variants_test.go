package itemindex

import (
	"fmt"
	"strings"
	"testing"

	"dengbei/registry/item"
)

func TestVariantsAndBrokenWordsAreFoundAndMarked(t *testing.T) {
	a := newArchive(t)
	for i, tt := range []struct{ text, search, marked string }{
		{"于二○○八年", "二〇〇八", "二○○八"}, {"于二〇〇八年", "二○○八", "二〇〇八"}, {"于二ＯＯ八年", "二〇〇八", "二ＯＯ八"},
		{"于二〇一〇年", "二0一0", "二〇一〇"}, {"二〇〇八", "二八", ""}, {"100", "〇", ""},
		{"⼈⺠政府局⻓", "人民政府局长", "⼈⺠政府局⻓"}, {"⼾籍", "户籍", "⼾籍"}, {"刘\uE863同志", "刘䶮", "刘\uE863"}, {"\uF9E1四", "李四", "\uF9E1四"},
		{"臺灣省檔案裡", "台湾省档案里", "臺灣省檔案裡"}, {"张国华", "張國華", "张国华"}, {"乾隆", "乾隆", "乾隆"},
		{"号33010219 \r\n 6501010017。", "330102196501010017", "33010219 6501010017"},
		{"号3301\n0219\n001X。", "号33010219001x", "号3301 0219 001X"}, {"１２\n３４", "1234", "１２ ３４"},
		{strings.Repeat("档", 99) + "1234\n5678", "档档12345678", "档档1234 5678"},
		{"1987-03-05", "1987年", "1987"}, {"1987-03-05", "1987年度", "1987"}, {"1988年", "1987年", ""},
		{"1234\n5678", "5678", "5678"}, {"1234\n5678", "1234-5678", "1234 5678"}, {"an ar-\nchive", "archive", "ar- chive"},
		{"1234\t5678", "3456", ""}, {"1234\t\n5678", "3456", ""}, {"1234 5678", "3456", ""}, {"1234-\n5678", "3456", ""},
	} {
		seq := a.register(finance, item.Item{Files: a.file(fmt.Sprint("f", i), tt.text)})
		a.fill()
		hits, marked := a.search(everything, Query{Words: tt.search, Record: &seq}).Hits, ""
		for _, hit := range hits {
			for _, h := range hit.Highlights {
				marked += string([]rune(h.Text)[h.Ranges[0].Start:h.Ranges[0].End])
			}
		}
		if marked != tt.marked || tt.marked == "" && len(hits) > 0 {
			t.Errorf("search for %q in %q = %d hits, %q marked; want %q", tt.search, tt.text, len(hits), marked, tt.marked)
		}
	}
}

func TestPartialTextIsFoundButNotCovered(t *testing.T) {
	a := newArchive(t)
	seq := a.register(finance, item.Item{Files: a.file("a", "批复"+unread)}, item.Item{Files: a.file("b", "批复")},
		item.Item{Files: a.file("c", unread)}, item.Item{Files: a.file("d", "批复"+strings.Repeat(".", MaxTextBytes)+"附件")})
	a.fill()
	if r := a.search(everything, Query{Words: "批复"}); r.Count != 3 || r.Status != (Status{WithoutText: 3, PartialText: 2}) {
		t.Errorf("%d hits, %+v", r.Count, r.Status)
	}
	a.must(a.DropText(t.Context(), seq, []uint32{1}))
	if r := a.search(everything, Query{Words: "批复"}); r.Count != 2 || r.Status != (Status{WithoutText: 3, PartialText: 1}) {
		t.Errorf("after an item was destroyed: %d hits, %+v", r.Count, r.Status)
	}
}
