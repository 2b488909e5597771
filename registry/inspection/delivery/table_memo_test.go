package delivery

import (
	"fmt"
	"strings"
	"testing"
)

func TestMemoFieldsOfACatalogue(t *testing.T) {
	withMemo := func(heading string) string { // the third field leads to the first block
		content := []byte(saveDBase(t, oneSheet("档号|题名|"+heading, "A-1|通知|1")))
		content[0], content[3*32+11] = 0x83, 'M'
		return string(content)
	}
	memo := func(text string) string { return strings.Repeat("\x00", 512) + text + "\x1A" }

	d, items := readItems(t, map[string]string{"目录a.dbf": withMemo("备注"), "目录A.DBT": memo("另有附件"), "A-1.pdf": ""}, Options{})
	if len(items) != 1 || value(items[0].Metadata, "备注") != "另有附件" || len(d.Faults) > 0 {
		t.Errorf("items %+v%s; want the memo, and no fault", items, faults(d))
	}
	if d := read(t, map[string]string{"目录.dbf": withMemo("备注"), "A-1.pdf": ""}, Options{}); codes(d) != "column_no_memo_file" || !strings.Contains(faults(d), "备注") {
		t.Errorf("without the memo file: %s; want a warning that names the column", faults(d))
	}

	for want, files := range map[string]map[string]string{
		"[item_classified]":      {"目录.dbf": withMemo("密级"), "目录.dbt": memo("机密"), "A-1.pdf": ""},
		"[secrecy_table_unread]": {"目录.dbf": withMemo("密级"), "A-1.pdf": ""},
	} {
		found, err := Secrecy(t.Context(), tree(files), nil)
		var got []string
		for _, f := range found {
			got = append(got, f.Code)
		}
		if err != nil || fmt.Sprint(got) != want {
			t.Errorf("Secrecy = %v, %v; want %s", got, err, want)
		}
	}
}
