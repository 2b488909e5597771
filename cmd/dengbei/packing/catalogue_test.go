package packing

import (
	"fmt"
	"strings"
	"testing"
)

func withCatalogue() map[string]string {
	return map[string]string{
		"移交清单.csv":                       "档号,题名,责任者,保管期限,密级\nJ001-WS·2025·Y-0001,通知,办公室,永久,\nJ001-WS·2025·D10-0001,请示,人事科,10,内部\n",
		"原文/J001-WS·2025·Y-0001-001.txt": "一\n", "原文/J001-WS·2025·Y-0001-002.txt": "二\n", "原文/J001-WS·2025·D10-0001.txt": "三\n",
	}
}

func TestPackUsesTheCatalogue(t *testing.T) {
	for layout, want := range map[Layout][2]string{
		Bag:  {"bag-info.txt", "档案数量: 2\n"},
		Tree: {"J001/WS·2025·D10/J001-WS·2025·D10-0001/电子档案元数据.XML", "<题名>请示</题名>\n<责任者>人事科</责任者>\n<保管期限>10年</保管期限>\n<密级>限制</密级>"},
	} {
		o := order(office(t, withCatalogue()))
		o.Layout = layout
		r, err := Pack(t.Context(), o)
		if err != nil || r.Package == "" {
			t.Fatalf("%s: Pack = %+v, %v", layout, r, err)
		}
		if h := r.Handover; h.Items != 2 || h.Contents[0].Title != "通知" || h.Contents[0].Files != 2 || h.Files != 4 {
			t.Errorf("%s: the form says %+v; want the items of the catalogue", layout, h)
		}
		if got := contents(t, r.Package)[want[0]]; !strings.Contains(got, want[1]) {
			t.Errorf("%s: %s = %q; want %q in it", layout, want[0], got, want[1])
		}
	}
}

func TestPackNamesTheRowWithoutAFile(t *testing.T) {
	files := withCatalogue()
	delete(files, "原文/J001-WS·2025·D10-0001.txt")
	r, err := Pack(t.Context(), order(office(t, files)))
	if err != nil || r.Package != "" || len(r.Advice) != 1 || !strings.Contains(fmt.Sprint(r.Advice), "D10-0001") {
		t.Errorf("Pack = %+v, %v; want no package, and the row", r, err)
	}
}

func TestSlipIsReadAsCataloguesAre(t *testing.T) {
	s, err := ParseSlip([]byte("＃ 注\n移交单位＊：甲\n全宗号：Ｊ００１\n年度：2025年\n保管期限：定期（三十年）\n密级：内部\n案卷数：12卷\n"))
	if err == nil {
		err = s.Check(Tree)
	}
	if want := (Slip{Unit: "甲", Fonds: "J001", Year: "2025", Retention: "30年", Secrecy: "限制", Volumes: "12"}); err != nil || *s != want {
		t.Errorf("slip = %+v, %v; want %+v", s, err, want)
	}
}
