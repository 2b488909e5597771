package importplan

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/xuri/excelize/v2"

	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

// use makes a file the only catalogue.
func (h *holdings) use(name, content string) {
	h.must(os.Remove(h.settings.Catalogues[0]))
	h.write(name, content)
	h.settings.Catalogues = []string{h.path(name)}
}

func (h *holdings) wantRows(p *Plan, total, setAside uint64) {
	h.Helper()
	if s := p.Summary().Sums; s.Total.Rows != total || s.SetAside.Rows != setAside {
		h.Errorf("sums %v; want %d rows, and %d of them set aside", s, total, setAside)
	}
}

func TestEveryRowIsCounted(t *testing.T) {
	h := newHoldings(t, "归档文件目录\n年度,件号,题名,责任者,页数\n1998,1,甲,某局,1\n1998,2,,某局,3\n1998,3\n1998,4\n合计,4\n", "1998/1.jpg")
	h.settings.Pattern = "{年度}/{件号}"
	p := h.plan()
	h.want(p, []string{"甲: 1998/1.jpg"}, []string{"no_files 4", "bad_value 4", "skipped 5", "skipped 7"})
	h.wantRows(p, 5, 3)
}

func TestEverySheetIsCounted(t *testing.T) {
	f := excelize.NewFile()
	for name, rows := range map[string]string{"Sheet1": "档号,题名,页数 A1-1,甲,1", "填表说明": "一 二", "旧": "档号,题名,页数 A1-2,乙,1 A1-3,丙,1"} {
		f.NewSheet(name)
		for n, row := range strings.Fields(rows) {
			f.SetSheetRow(name, fmt.Sprint("A", n+1), new(strings.Split(row, ",")))
		}
	}
	h := newHoldings(t, "", "A1-1.jpg")
	var book bytes.Buffer
	h.must(errors.Join(f.SetSheetVisible("旧", false), f.Write(&book)))
	h.use("目录.xlsx", book.String())

	p := h.plan()
	h.want(p, []string{"甲: A1-1.jpg"}, []string{"bad_value 0", "skipped 0"})
	h.wantRows(p, 5, 4)
}

func TestLaterRowsOfAnItemKeepTheirCells(t *testing.T) {
	h := newHoldings(t, "档号,题名,文件名,备注,是否涉密\nJ1-1,甲,a.pdf,正文,\nJ1-1,甲,b.pdf,附件,\nJ1-2,乙,c.pdf,,\nJ1-2,乙,d.pdf,机密★20年,\n"+
		"J1-3,丙,e.pdf,,否\nJ1-3,丙,f.pdf,,是\nJ1-4,丁,g.pdf,正文,\nJ1-4,丁,h.pdf,正文,\n", "a.pdf", "b.pdf", "c.pdf", "d.pdf", "e.pdf", "f.pdf", "g.pdf", "h.pdf")
	p := h.plan()
	h.want(p, []string{"甲: a.pdf b.pdf", "丁: g.pdf h.pdf"}, []string{"question 4", "question 6"})
	h.wantRows(p, 8, 4)

	// Rows that differ only in the file give what they gave in release 0.4.
	for i, want := range []string{"[{档号 J1-1} {题名 甲} {计算机文件名 a.pdf\nb.pdf} {备注 正文} {续行备注 b.pdf：附件}]", "[{档号 J1-4} {题名 丁} {计算机文件名 g.pdf\nh.pdf} {备注 正文}]"} {
		if got := fmt.Sprint(h.records(p)[0][i].Metadata); got != want {
			t.Errorf("metadata %q; want %q", got, want)
		}
	}
}

func TestRowsThatDifferInWhoMaySeeThemAreNotOneItem(t *testing.T) {
	h := newHoldings(t, "档号,题名,文件名,开放状态\nJ1-1,甲,a.pdf,开放\nJ1-1,甲,b.pdf,控制\n", "a.pdf", "b.pdf")
	h.want(h.plan(), nil, []string{"repeated_code 2", "repeated_code 3"})
}

func TestARowWithACellTooManyStaysOut(t *testing.T) {
	h := newHoldings(t, "档号,题名,责任者,备注\nA1-1,甲,某局,\nA1-2,乙,丙,某局,\n", "A1-1.jpg", "A1-2.jpg")
	h.want(h.plan(), []string{"甲: A1-1.jpg"}, []string{"bad_value 3"})

	// Release 0.4 has registered the same values.
	h.write("目录.csv", "档号,题名,责任者,备注\nA1-2,乙,丙,某局\n")
	h.register(h.records(h.plan())[0], "R1")
	h.write("目录.csv", "档号,题名,责任者,备注\nA1-1,甲,某局,\nA1-2,乙,丙,某局,\n")
	h.want(h.plan(), []string{"甲: A1-1.jpg"}, []string{"changed 3"})
}

func TestAVolumeWithACellTooManyKeepsItsItemsOut(t *testing.T) {
	h := newHoldings(t, "档号,题名\nZ1-7-1,甲\n", "Z1-7/Z1-7-1.pdf")
	h.write("案卷目录.csv", "档号,题名,责任者,备注\nZ1-7,七,卷,某局,\n")
	h.settings.Catalogues = append(h.settings.Catalogues, h.path("案卷目录.csv"))
	h.want(h.plan(), nil, []string{"bad_value 2"})
}

// foxProTable has the fields DH and TM of four characters, and one of four bytes that leads into the memo file.
func foxProTable(third string, kind byte, records ...string) string {
	out := binary.LittleEndian.AppendUint32([]byte{0x30, 9, 5, 6}, uint32(len(records)))
	out = binary.LittleEndian.AppendUint16(binary.LittleEndian.AppendUint16(out, 4*32+1+263), 13)
	out = append(out, make([]byte, 20)...)
	for i, name := range []string{"DH", "TM", third} {
		field := make([]byte, 32)
		copy(field, name)
		field[11], field[16] = []byte{'C', 'C', kind}[i], 4
		out = append(out, field...)
	}
	return string(slices.Concat(out, []byte{'\r'}, make([]byte, 263))) + strings.Join(records, "")
}

// foxProMemo has one memo, in block 8.
func foxProMemo(text string) string {
	out := make([]byte, 512)
	out[7] = 64
	return string(binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(out, 1), uint32(len(text)))) + text
}

var foxProRecords = []string{" A1-1one \x08\x00\x00\x00", " A1-2two \x00\x00\x00\x00", "*A1-3gone\x00\x00\x00\x00"}

func TestTheMemoFileIsAPartOfItsCatalogue(t *testing.T) {
	h := newHoldings(t, "", "A1-1.jpg", "A1-2.jpg")
	h.use("wj.dbf", foxProTable("BZ", 'M', foxProRecords...))
	p := h.plan()
	h.want(p, []string{"two: A1-2.jpg"}, []string{"bad_value 2", "skipped 4", "skipped 0"})
	reply, err := p.Problems(&nodepb.ListImportProblemsRequest{Kind: KindBadValue})
	if h.must(err); !strings.Contains(reply.Problems[0].Detail, "BZ") {
		t.Errorf("the cause is %q; want it to name the column", reply.Problems[0].Detail)
	}

	h.write("WJ.Fpt", foxProMemo("有附件"))
	p = h.plan()
	h.want(p, []string{"one: A1-1.jpg", "two: A1-2.jpg"}, []string{"skipped 4"})
	h.wantRows(p, 3, 1)
	var read []string
	h.must(p.Catalogues(func(path string, _ []byte) { read = append(read, path) }))
	if got := fmt.Sprint(h.records(p)[0][0].Metadata); !strings.Contains(got, "备注 有附件") || !slices.Contains(read, h.path("WJ.Fpt")) {
		t.Errorf("metadata %s from %q; want the memo and its file", got, read)
	}

	h.write("WJ.Fpt", foxProMemo("无附件"))
	if h.plan().Digest() == p.Digest() {
		t.Error("the plan keeps its digest with another memo")
	}
}

func TestAnObjectKeepsItsRowOutOnlyInAKnownColumn(t *testing.T) {
	h := newHoldings(t, "", "A1-1.jpg", "A1-2.jpg")
	h.use("wj.dbf", foxProTable("ZP", 'G', foxProRecords[:2]...))
	h.want(h.plan(), []string{"one: A1-1.jpg", "two: A1-2.jpg"}, []string{"skipped 0"})

	h.use("wj.dbf", foxProTable("MJ", 'G', foxProRecords[:2]...))
	h.want(h.plan(), []string{"two: A1-2.jpg"}, []string{"bad_value 2", "skipped 0"})
}

func TestTheListOfATransferMedium(t *testing.T) {
	entry := "<文件><顺序号>%d</顺序号><档号>A1-%[1]d</档号><题名>%s</题名><密级>%s</密级><电子档案名称>f%[1]d.pdf</电子档案名称></文件>"
	h := newHoldings(t, "", "电子档案/f1.pdf", "电子档案/f2.pdf")
	h.use("文件目录.XML", inGBK(`<?xml version="1.0" encoding="GB18030"?><文件目录>`+fmt.Sprintf(entry, 1, "甲", " ")+fmt.Sprintf(entry, 2, "乙", "秘密")+"</文件目录>"))
	h.want(h.plan(), []string{"甲: 电子档案/f1.pdf"}, []string{"classified 3"})
}

func TestARefusedTableSaysWhy(t *testing.T) {
	for want, content := range map[string]string{
		"more than 1000 columns": "档号,题名" + strings.Repeat(",c", 1200),
		"more than 1048576 rows": "档号,题名" + strings.Repeat("\n", 1<<20) + "a,b",
		"more than 64 deep":      strings.Repeat("<a>", 100),
		"External Data":          "\x00\x01\x00\x00Standard Jet DB\x00",
	} {
		if err := newHoldings(t, content, "a.jpg").build(nil); !errors.Is(err, rpc.ErrInvalid) || !strings.Contains(err.Error(), want) {
			t.Errorf("Build: %v; want it to say %q", err, want)
		}
	}
}
