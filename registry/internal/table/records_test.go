package table

import (
	"errors"
	"fmt"
	"io"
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

func TestStreamedLists(t *testing.T) {
	const rows = 10_000 // more than one buffer
	sheets, err := readXML(t, `<!DOCTYPE l [<!ELEMENT l ANY>]><l><!-- > -->`+
		strings.Repeat(`<r TH='a>b' x:type="t"><TM><![CDATA[<]]>`+wang+`&#33;</TM></r>`, rows)+"<MJ>4</MJ></l>")
	if err != nil || len(sheets[0].Rows) != 1+rows || len(sheets[0].unread) > 0 || fmt.Sprint(sheets[0].Rows[rows]) != "[a>b <王! 4]" {
		t.Errorf("ReadXML: %v; want all rows, with the level that stands behind them", err)
	}

	// None of these ends, so a reader that checks its limits afterwards calls them damaged.
	for text, want := range map[string]Limit{
		"<l><文件" + strings.Repeat(` a="1"`, 3*MaxColumns):                                                              LimitColumns,
		"<l><文件>" + strings.Repeat("<a/>", maxEntryBytes/32):                                                           LimitColumns,
		"<l><文件><a>" + strings.Repeat("a ", maxTokenBytes):                                                             LimitCell,
		`<Workbook xmlns="urn:schemas-microsoft-com:office:spreadsheet"><Row` + strings.Repeat(` a="1"`, 3*MaxColumns): LimitColumns,
	} {
		_, err := readXML(t, text)
		if got, _ := errors.AsType[LimitError](err); got.Limit != want {
			t.Errorf("ReadXML(%.30s…): %v; want the limit of %s", text, err, want)
		}
	}
}

func FuzzRecords(f *testing.F) {
	f.Add(volumeList)
	f.Fuzz(func(t *testing.T, text string) {
		err := (&builder{ctx: t.Context(), budget: new(Budget(1 << 20))}).records(func() io.Reader { return strings.NewReader(text) })
		if err != nil && !errors.Is(err, ErrDamaged) && !errors.Is(err, ErrTooLarge) && !errors.Is(err, ErrNotTable) {
			t.Errorf("records: %v", err)
		}
	})
}
