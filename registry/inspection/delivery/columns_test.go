package delivery

import (
	"slices"
	"strings"
	"testing"
)

func TestEveryFormCarriesItsMapping(t *testing.T) {
	const list = "档号,题名,gljb\nA-1,配方,商业秘密\n"
	bag := map[string]string{"bagit.txt": validBag()["bagit.txt"], "data/目录.csv": list, "data/A-1.txt": "a"}
	remake(bag)
	transfer := validTransfer()
	transfer["目录文件.XML"] = strings.ReplaceAll(transfer["目录文件.XML"], "<备注></备注>", "<gljb>商业秘密</gljb>")

	sender := Options{Columns: map[string]string{"GLJB": "密级"}, AnyCase: true}
	for _, files := range []map[string]string{{"目录.csv": list, "A-1.txt": "a"}, bag, {"a.zip": zipped(t, bag)}, transfer} {
		sent := read(t, files, sender)
		d, items := readItems(t, files, Options{Form: sent.Form, Columns: Columns(sent.Metadata)})
		if len(items) == 0 || !items[0].Fields().TradeSecret || len(d.Faults) > 0 {
			t.Errorf("%s: the centre reads %+v%s; want a trade secret", sent.Form, items, faults(d))
		}

		want := read(t, files, Options{}).Metadata
		if sent.Form == FormTable {
			want = append(want, ColumnElements(sender.Columns)...)
		}
		if former, err := ReadAsRelease05(t.Context(), tree(files), sender); err != nil || !slices.Equal(former.Metadata, want) {
			t.Errorf("%s: ReadAsRelease05 = %+v, %v; want %v", sent.Form, former, err, want)
		}
	}
}

func TestWhatWasIgnoredIsNamed(t *testing.T) {
	d := read(t, map[string]string{"目录.csv": "档号,,题名\nA-1,商业秘密,配方\n", "A-1.txt": "a"}, Options{Columns: map[string]string{"级别": "密级"}})
	if len(d.Faults) != 2 || d.Faults[0].Params["letter"] != "B" || d.Faults[1].Params["heading"] != "级别" {
		t.Errorf("faults:%s; want column B and the mapping of 级别", faults(d))
	}
}

func TestClassifiedRowsOfASheetOfNotes(t *testing.T) {
	b := slices.Concat(oneSheet("档号|题名|年度", "A-1|通知|2020"), oneSheet("档号|题名|gljb|是否涉密", "A-1|通知|机密", "A-2|报告||是"))
	b[1].Name = "补充说明"
	all, _, err := HoldingsFile{Name: "目录.xlsx", Content: []byte(saveXLSX(t, b))}.Read(t.Context(), map[string]string{"GLJB": "密级"}, new(int64(1<<20)))
	if err != nil || len(all) != 2 || all[1].Taken {
		t.Fatalf("%d sheets, %v; want the second returned, and not taken", len(all), err)
	}
	for n := range 2 {
		if declared, _ := all[1].Secrecy(n); !declared {
			t.Errorf("entry %d keeps no files out", n)
		}
	}
}
