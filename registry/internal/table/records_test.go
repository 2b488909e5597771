package table

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

const volumeList = `<目录><说明>试</说明><全宗号>J1</全宗号><案卷><档号>J1-1</档号><题名>卷</题名><密级>机密</密级>
<文件><档号>J1-1-1</档号><密级>公开</密级><电子文件><文件名>a</文件名></电子文件><电子文件><文件名>b</文件名></电子文件></文件></案卷></目录>`

func TestListsOfRecords(t *testing.T) {
	for text, want := range map[string]string{
		"<?xml version=\"1.0\" encoding=\"GB18030\"?>\n<文件目录><文件><档号> A-1 </档号><题名>甲&amp;乙</题名><密级/></文件>" +
			"<文件><档号>A-2</档号><备注>丙</备注></文件></文件目录>": `文件 [["档号" "题名" "密级" "备注"] ["A-1" "甲&乙"] ["A-2" "" "" "丙"]]`,
		`<dataroot xmlns:od="urn:x"><wj><DH>1</DH><密级><代码>4</代码></密级></wj></dataroot>`: `wj [["DH" "密级代码"] ["1" "4"]]`,
		`<r><rows><row DH="1" TM="甲"/><row DH="2"/></rows></r>`:                        `row [["DH" "TM"] ["1" "甲"] ["2"]]`,
		volumeList: `案卷 [["说明=试"] ["档号" "题名" "密级" "全宗号"] ["J1-1" "卷" "机密" "J1"]]` +
			`文件 [["档号" "密级" "文件名" "案卷档号" "另一密级" "全宗号"] ["J1-1-1" "公开" "a\nb" "J1-1" "机密" "J1"]]`,
	} {
		sheets, err := ReadLarge(t.Context(), []byte(text), nil, new(Budget(MaxMemory)))
		got := ""
		for _, s := range sheets {
			got += fmt.Sprintf("%s %q", s.Name, s.Rows)
		}
		if got != want || err != nil {
			t.Errorf("ReadLarge(%s) = %s, %v; want %s", text, got, err, want)
		}
	}

	if _, err := Read(t.Context(), []byte(volumeList), new(Budget(MaxMemory))); !errors.Is(err, ErrNotTable) {
		t.Errorf("Read: %v; want no table, since such a file has been an ordinary one in a submission", err)
	}
	if _, err := ReadLarge(t.Context(), []byte(strings.TrimSuffix(volumeList, "</目录>")), nil, new(Budget(MaxMemory))); !errors.Is(err, ErrDamaged) {
		t.Errorf("ReadLarge of a list that ends early: %v; want it damaged", err)
	}
}

func FuzzRecords(f *testing.F) {
	f.Add(volumeList)
	f.Fuzz(func(t *testing.T, text string) {
		err := (&builder{ctx: t.Context(), budget: new(Budget(1 << 20))}).records([]byte(text))
		if err != nil && !errors.Is(err, ErrDamaged) && !errors.Is(err, ErrTooLarge) && !errors.Is(err, ErrNotTable) {
			t.Errorf("records: %v", err)
		}
	})
}
