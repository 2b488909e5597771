package delivery

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"

	"dengbei/registry/intake"
	"dengbei/registry/text/typed"
)

// readOnlyRow reads a submission whose catalogue has one row, with the code J1-1 and some further columns.
func readOnlyRow(t *testing.T, headings, cells string, columns map[string]string) (only Item, failed bool) {
	t.Helper()
	content := map[string][]byte{"J1-1.txt": []byte("x"), "目录.csv": fmt.Appendf(nil, "档号,%s\nJ1-1,%s\n", headings, cells)}
	tree := Tree{Open: func(path string) (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(content[path])), nil }}
	for _, path := range []string{"J1-1.txt", "目录.csv"} {
		tree.Files = append(tree.Files, intake.File{Path: path, SizeBytes: int64(len(content[path]))})
	}

	found, err := Read(t.Context(), tree, Options{Form: FormTable, Columns: columns, Item: func(it *Item) error { only = *it; return nil }})
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range found.Faults {
		failed = failed || f.Fail
	}
	return only, failed
}

func TestCellsAreHeldByTheirHeadings(t *testing.T) {
	for _, tt := range []struct{ name, headings, cells, want string }{
		{"a yes that controls", "题名,划控", "甲,是", "题名=甲 开放利用意见=控制 CONTROLLED"},
		{"a no that opens", "题名,划控", "甲,F", "题名=甲 开放利用意见=开放 OPEN"},
		{"a logical yes that opens", "题名,开放状态", "甲,T", "题名=甲 开放利用意见=开放 OPEN"},
		{"what release 0.4 read correctly stays", "题名,划控", "甲,T", "题名=甲 开放利用意见=T CONTROLLED"},
		{"a code does not open", "题名,划控", "甲,0", "题名=甲 开放利用意见=0 CONTROLLED"},
		{"the flag of the Republic's records", "题名,控制使用标识", "甲,控制", "题名=甲 开放利用意见=控制 CONTROLLED"},
		{"the stricter of two opinions", "题名,是否开放,划控", "甲,是,是", "题名=甲 开放利用意见=是 开放利用意见=控制 CONTROLLED"},
		{"the exact heading wins", "案卷题名,文件题名,期限,保管期限", "卷,甲,15年,永久", "原表案卷题名=卷 题名=甲 原表期限=15年 保管期限=永久"},
		{"a contract's term does not stand in", "题名,保管期限,期限", "甲,,15年", "题名=甲 原表期限=15年"},
		{"another title stands in", "标题,题名", "甲,", "题名=甲"},
		{"a later column stays a further value", "题名,案卷题名", "甲,卷", "题名=甲 题名=卷"},
		{"a database's empty date", "题名,日期", "甲,1899-12-30", "题名=甲"},
		{"an illegible year", "题名,日期", "甲,194□0000", "题名=甲 原表日期=194□0000"},
	} {
		it, failed := readOnlyRow(t, tt.headings, tt.cells, nil)
		got := ""
		for _, e := range it.Metadata[1:] {
			got += e.Name + "=" + e.Value + " "
		}
		if got = strings.TrimSpace(got + it.Fields().Opening); got != tt.want || failed {
			t.Errorf("%s: %q, failed %v; want %q", tt.name, got, failed, tt.want)
		}
	}
}

func TestBareNumbersInADelivery(t *testing.T) {
	if it, failed := readOnlyRow(t, "题名,保管期限,日期", "甲,15,200305", nil); failed || it.Fields().Retention != typed.Ambiguous || it.Fields().Year != 2003 {
		t.Errorf("the item is %+v, failed %v; want an ambiguous term, and 2003", it.Fields(), failed)
	}
	if it, failed := readOnlyRow(t, "题名,日期", "甲,120305", nil); !failed || it.Fields().Year != 0 {
		t.Errorf("120305 has the year %d, failed %v; want it refused", it.Fields().Year, failed)
	}
}

func TestAMappedHeadingKeepsItsPlaceBeforeTheExactOne(t *testing.T) {
	if it, _ := readOnlyRow(t, "摘由,题名", "甲,乙", map[string]string{"摘由": "题名"}); it.Fields().Title != "甲" {
		t.Errorf("the title is %q; want that of the mapped column", it.Fields().Title)
	}
}
