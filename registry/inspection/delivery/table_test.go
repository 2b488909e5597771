package delivery

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/xuri/excelize/v2"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/unicode"

	"dengbei/registry/internal/table"
)

// xlsx writes a workbook with one sheet for each name.
func xlsx(t testing.TB, sheets map[string][][]string) string {
	t.Helper()
	f := excelize.NewFile()
	defer f.Close()
	for i, name := range slices.Sorted(maps.Keys(sheets)) {
		var err error
		if i == 0 {
			err = f.SetSheetName("Sheet1", name)
		} else {
			_, err = f.NewSheet(name)
		}
		if err != nil {
			t.Fatal(err)
		}
		w, err := f.NewStreamWriter(name)
		if err != nil {
			t.Fatal(err)
		}
		for row, cells := range sheets[name] {
			line := make([]any, len(cells))
			for c := range cells {
				line[c] = cells[c]
			}
			if err := w.SetRow(fmt.Sprintf("A%d", row+1), line); err != nil {
				t.Fatal(err)
			}
		}
		if err := w.Flush(); err != nil {
			t.Fatal(err)
		}
	}
	var b bytes.Buffer
	if err := f.Write(&b); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

const list = "归档文件目录,,,,,\r\n\r\n序号,档号,题  名,日期,保管期限,原文\r\n" +
	"1,J019-0001,\"关于\r\n通知\",2025-03-01,永久,0001.pdf\r\n2,J019-0002,\"报告 \"\"甲\"\"\",20250302,10年,附件\\0002.pdf\r\n"

// TestCatalogueAsSaved: what is written with Excel, WPS, a text editor or a program of the office gives the same items.
func TestCatalogueAsSaved(t *testing.T) {
	encode := func(f func(string) (string, error), s string) string {
		out, err := f(s)
		if err != nil {
			t.Fatal(err)
		}
		return out
	}
	rows := [][]string{{"归档文件目录"}, nil, {"序号", "档号", "题\n名", "日期", "保管期限", "原文"},
		{"1", "J019-0001", "关于\r\n通知", "2025-03-01", "永久", "0001.pdf"}, {"2", "J019-0002", `报告 "甲"`, "20250302", "10年", `附件\0002.pdf`}}
	for name, file := range map[string][2]string{
		"UTF-8":             {"目录.csv", list},
		"UTF-8 with a mark": {"目录.csv", "\xEF\xBB\xBF" + list},
		"GB18030":           {"目录.csv", encode(simplifiedchinese.GB18030.NewEncoder().String, list)},
		"UTF-16 with tabs":  {"目录.csv", encode(unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String, strings.ReplaceAll(list, ",", "\t"))},
		"semicolons":        {"目录.CSV", strings.ReplaceAll(list, ",", ";")},
		"XLSX":              {"目录.xlsx", xlsx(t, map[string][][]string{"目录": rows})},
	} {
		t.Run(name, func(t *testing.T) {
			var items []Item
			d := read(t, map[string]string{file[0]: file[1], "0001.pdf": "x", "附件/0002.pdf": "y"}, Options{Item: func(it *Item) error { items = append(items, *it); return nil }})
			if d.Form != FormTable || len(d.Faults) > 0 || len(items) != 2 {
				t.Fatalf("Read = %+v%s", d, faults(d))
			}
			if value(items[1].Metadata, "题名") != `报告 "甲"` || !strings.HasSuffix(items[1].Path, ":5") || !slices.Equal(items[1].Files, []string{"附件/0002.pdf"}) {
				t.Errorf("second item = %+v", items[1])
			}
		})
	}
}

// TestPlantedFaults: in 5,000 rows each of 20 faults is named with its row and column, and nothing else.
func TestPlantedFaults(t *testing.T) {
	const rows = 5000
	table := [][]string{{"序号", "档号", "题名", "日期", "年度", "保管期限", "密级", "页数", "文件名"}}
	files := map[string]string{}
	for i := 1; i <= rows; i++ {
		name := fmt.Sprintf("%04d.pdf", i)
		files[name] = "x"
		table = append(table, []string{fmt.Sprint(i), fmt.Sprintf("J019-%04d", i), fmt.Sprintf("第%d号通知", i), "2025-01-31", "2025", "永久", "公开", "3", name})
	}
	want := map[string]bool{}
	for i, planted := range []struct {
		column int
		value  string
	}{{1, ""}, {1, "J019-0001"}, {2, ""}, {2, "  "}, {3, "2025-02-30"}, {3, "昨天"}, {3, "0"}, {4, "25"}, {4, "3025"}, {5, "很久"}, {5, "0年"}, {6, "不详"}, {7, "三"}, {7, "-1"}, {8, "none.pdf"}, {8, "../0001.pdf"}, {1, "J019-0002"}, {3, "2025-13-01"}, {5, "Y1"}, {6, "?"}} {
		row := 100 + i*240
		table[row][planted.column] = planted.value
		cell, err := excelize.CoordinatesToCellName(planted.column+1, row+1)
		if err != nil {
			t.Fatal(err)
		}
		want[cell] = true
	}
	files["目录.xlsx"] = xlsx(t, map[string][][]string{"目录": table})
	d := read(t, files, Options{})
	got := map[string]bool{}
	for i := range d.Faults {
		if f := &d.Faults[i]; f.Fail || f.Code == "secrecy_code_unread" {
			got[f.Params["cell"]] = true
		}
	}
	if !maps.Equal(got, want) || len(want) != 20 || d.Items != rows {
		t.Errorf("%d items, faults in %v; want %v%s", d.Items, slices.Sorted(maps.Keys(got)), slices.Sorted(maps.Keys(want)), faults(d))
	}
}

func TestVolumesAndProjects(t *testing.T) {
	files := map[string]string{
		"案卷目录.csv":  "案卷号,档号,案卷题名,项目号\n1,KJ-001,可行性研究,P1\n2,KJ-002,竣工图,P1\n",
		"卷内目录.csv":  "案卷号,档号,题名,项目号,图号,版本,文件名\n1,KJ-001-001,报告,P1,,,a.pdf\n2,KJ-002-001,总平面图,P1,S-1,A,b.dwg\n2,KJ-002-002,总平面图,P1,S-1,B,c.dwg\n",
		"a.pdf":     "a",
		"图/b.dwg":   "b",
		"图/c.dwg":   "c",
		"Thumbs.db": "",
	}
	volumes := 0
	d := read(t, files, Options{Item: func(it *Item) error {
		if value(it.Metadata, "聚合层次") == "案卷" {
			volumes++
		}
		return nil
	}})
	if len(d.Faults) > 0 || d.Items != 5 || volumes != 2 || value(d.Metadata, "项目号") != "P1" {
		t.Errorf("Read = %+v, %d volumes%s", d, volumes, faults(d))
	}
	files["卷内目录.csv"] = strings.Replace(files["卷内目录.csv"], "S-1,B", "S-1,A", 1) + "3,KJ-003-001,孤件,P1,,,a.pdf\n"
	if d := read(t, files, Options{}); codes(d) != "cell_drawing_twice! cell_volume!" {
		t.Errorf("faults = %s%s", codes(d), faults(d))
	}
}

// TestHowCataloguesAre: what offices write, and what is no fault of it.
func TestHowCataloguesAre(t *testing.T) {
	for name, row := range map[string]struct {
		files map[string]string
		want  int // files of all items
	}{
		"numbers that begin anew with each volume": {map[string]string{"目录.csv": "序号,档号,题名\n1,a,x\n2,b,x\n1,c,x\n", "a.pdf": "", "b.pdf": "", "c.pdf": ""}, 3},
		"terms of before 2006":                     {map[string]string{"目录.csv": "档号,题名,保管期限\na,x,长期\nb,x,短期\n", "a.pdf": "", "b.pdf": ""}, 2},
		"an item in two formats, one signed":       {map[string]string{"目录.csv": "档号,题名\n1,x\n", "文/1.ofd": "", "文/1.ofd.p7s": "", "文/1.pdf": ""}, 3},
		"a folder in one of the same name":         {map[string]string{"目录.csv": "档号,题名\nX,x\n", "X/X/a.pdf": "", "X/b.pdf": ""}, 2},
		"folders of the same name apart":           {map[string]string{"目录.csv": "档号,题名\nX,x\n", "1/X/a.pdf": "", "2/X/b.pdf": ""}, 2},
	} {
		t.Run(name, func(t *testing.T) {
			n := 0
			d := read(t, row.files, Options{Item: func(it *Item) error { n += len(it.Files); return nil }})
			if len(d.Faults) > 0 || n != row.want {
				t.Errorf("%d files%s", n, faults(d))
			}
		})
	}
}

func TestColumnsOfAUnit(t *testing.T) {
	columns, line, ok := ParseColumns([]byte("\xEF\xBB\xBF# 本单位\r\n编 号 = 档号\r\n事由=题名\r\n"))
	if !ok || line != 0 || !maps.Equal(columns, map[string]string{"编号": "档号", "事由": "题名"}) {
		t.Fatalf("ParseColumns = %v, line %d", columns, line)
	}
	if _, line, ok := ParseColumns([]byte("a=b\nc\n")); ok || line != 2 {
		t.Errorf("a line without = : %v, line %d", ok, line)
	}
	if m, _, ok := ParseColumns([]byte("＃ 注\r材料＝标题\r")); !ok || table.Names(m).Element("材料*") != "题名" {
		t.Errorf("full-width signs and a usual heading: %v, %v", m, ok)
	}
	files := map[string]string{"清单.csv": "编号,事由\nA-1,一件\n", "A-1/x.pdf": "x"}
	if d := read(t, files, Options{Form: FormTable}); codes(d) != "table_headings! table_file_unlisted" {
		t.Errorf("without the mapping: %s", codes(d))
	}
	d := read(t, files, Options{Form: FormTable, Columns: columns})
	if len(d.Faults) > 0 || d.Items != 1 || d.Title != "一件" || !maps.Equal(Columns(d.Metadata), columns) {
		t.Errorf("with it: %+v%s", d, faults(d))
	}
}

func TestBrokenCatalogues(t *testing.T) {
	whole := xlsx(t, map[string][][]string{"目录": {{"档号", "题名"}, {"a", "b"}}})
	for name, row := range map[string]struct{ file, content, want string }{
		"half a workbook":        {"目录.xlsx", whole[:len(whole)/2], "sheet_unreadable!"},
		"no workbook at all":     {"目录.xlsx", "\xD0\xCF\x11\xE0\xA1\xB1\x1A\xE1 an old one", "sheet_unreadable!"},
		"no headings":            {"目录.csv", "a,b\n1,2\n", "table_headings!"},
		"an item without files":  {"目录.csv", "档号,题名\na,b\n", "cell_content!"},
		"bytes that are no text": {"目录.csv", "档号,\xff\xff\n", "document_encoding!"},
	} {
		t.Run(name, func(t *testing.T) {
			if d := read(t, map[string]string{row.file: row.content}, Options{}); !strings.Contains(codes(d), row.want) {
				t.Errorf("faults = %s; want %s%s", codes(d), row.want, faults(d))
			}
		})
	}
	if d := read(t, map[string]string{"目录.csv": "档号,题名,密级\na,b,绝密\n", "a.pdf": ""}, Options{}); codes(d) != "item_classified!" {
		t.Errorf("a classified item: %s", codes(d))
	}
	// The file that the row means lies beside the package, and differs in case only.
	if d := read(t, map[string]string{"A/Thumbs.db": "", "a/目录.csv": "档号,题名,文件名\n1,x,Thumbs.db\n"}, Options{}); codes(d) != "name_alike cell_file!" && codes(d) != "cell_file!" {
		t.Errorf("a file beside the package: %s", codes(d))
	}
	if d := read(t, map[string]string{"a.pdf": ""}, Options{Form: FormTable}); codes(d) != "table_missing!" {
		t.Errorf("no catalogue: %s", codes(d))
	}
}

func TestACatalogueByItself(t *testing.T) {
	alone := Options{Form: FormCatalogue, Item: func(it *Item) error { return fmt.Errorf("%s is told as an item, which takes its 档号", it.Path) }}
	d := read(t, map[string]string{"1998.xlsx": xlsx(t, map[string][][]string{"一": {{"档号", "题名", "密级", "原文"}, {"J1", "通知", "限制", "1.pdf"}}})}, alone)
	if got := fmt.Sprint(d.Metadata); codes(d) != "" || d.Form != FormCatalogue || d.Title != "" || got != "[{密级 限制} {内容描述 仅目录，不含原文（1 条）}]" {
		t.Errorf("%s %q with %s%s; want nothing of the item but its secrecy", d.Form, d.Title, got, faults(d))
	}
	listed := map[string]string{"a.csv": "档号,题名,密级\n1,x,绝密\n"}
	questions, err := Secrecy(t.Context(), tree(listed), nil)
	if d := read(t, listed, alone); codes(d) != "" || value(d.Metadata, "密级") != "限制" || err != nil || codes(&Delivery{Faults: questions}) != "secrecy_cell" {
		t.Errorf("a classified entry without its file: %v%s, questions %v, %v", d.Metadata, faults(d), questions, err)
	}
	for want, files := range map[string]map[string]string{
		"row 3, 日期 (C3)":           {"a.csv": "档号,题名,日期\n1,x,1998\n2,y,昨天\n"},
		"row 2, 题名 (B2)":           {"a.csv": "档号,题名\n1,\n", "目录.csv": list},
		"catalogue_empty true":     {"a.csv": "档号,题名\n"},
		"catalogue_not_alone true": {"a.csv": list, "0001.pdf": ""},
	} {
		if d := read(t, files, alone); !strings.Contains(faults(d), want) || len(d.Faults) != 1 {
			t.Errorf("want only %s:%s", want, faults(d))
		}
	}
}

// TestCostlyCatalogues: so can a CSV file.
func TestCostlyCatalogues(t *testing.T) {
	if d := read(t, map[string]string{"目录.csv": "档号,题名" + strings.Repeat("\n", table.MaxRows+10) + "a,b"}, Options{}); codes(d) != "sheet_unreadable!" {
		t.Errorf("empty lines: %s", codes(d))
	}
	withColumns := func(n int) string {
		return "档号,题名" + strings.Repeat(",密级", n) + strings.Repeat("\na,b"+strings.Repeat(",x", n), 1000)
	}
	// The limit follows the machine's speed. Twenty times the columns cost 400 times as much if each cell is compared with all others.
	began := time.Now()
	read(t, map[string]string{"目录.csv": withColumns(table.MaxColumns / 20)}, Options{})
	csv := withColumns(table.MaxColumns - 2)
	ctx, stop := context.WithTimeout(t.Context(), max(20*time.Second, 100*time.Since(began)))
	defer stop()
	if d, err := Read(ctx, tree(map[string]string{"目录.csv": csv}), Options{}); err != nil || !strings.Contains(codes(d), "secrecy_code_unread") {
		t.Errorf("many cells of one kind: %v", err)
	}
}

// TestSheetNotRead: of two sheets one is not understood, and the report says so.
func TestSheetNotRead(t *testing.T) {
	book := xlsx(t, map[string][][]string{"文书": {{"档号", "题名"}, {"1", "x"}}, "照片": {{"编号", "说明"}, {"2", "绝密"}}})
	if d := read(t, map[string]string{"目录.xlsx": book, "1.txt": ""}, Options{}); codes(d) != "table_headings" || d.Faults[0].Path != "目录.xlsx:照片" {
		t.Errorf("faults = %q%s", codes(d), faults(d))
	}
}

func TestAProgramNamedCatalogueIsAnOrdinaryFile(t *testing.T) {
	const text = "档号,题名,日期\nrow.code,row.title,row.date\n"
	for name, want := range map[string]string{"catalogue_test.go": FormFolder, "catalog.py": FormFolder, "目录.txt": FormTable} {
		if d := read(t, map[string]string{name: text, "a.pdf": "x"}, Options{}); d.Form != want {
			t.Errorf("a folder with %s is read as %s; want %s%s", name, d.Form, want, faults(d))
		}
	}
}

// TestNamesAgain: a cell that names a file in many formats again and again does not multiply them.
func TestNamesAgain(t *testing.T) {
	files := map[string]string{"目录.csv": "档号,题名,文件名\n1,x,\"" + strings.Repeat("a;", 1000) + "\"\n"}
	for i := range 50 {
		files[fmt.Sprintf("a.%d", i)] = "x"
	}
	n := 0
	if d := read(t, files, Options{Item: func(it *Item) error { n += len(it.Files); return nil }}); n != 50 || codes(d) != "" {
		t.Errorf("%d files, %s", n, codes(d))
	}
}

// TestCodeTwice: the files of an item belong to the first row that has its code.
func TestCodeTwice(t *testing.T) {
	n := 0
	d := read(t, map[string]string{"目录.csv": "档号,题名\na,b\na,c\n", "a/1.pdf": "x"}, Options{Item: func(it *Item) error { n += len(it.Files); return nil }})
	if n != 1 || codes(d) != "cell_code_twice!" {
		t.Errorf("%d files, %s", n, codes(d))
	}
}

func FuzzTable(f *testing.F) {
	f.Add([]byte(list), false)
	f.Add([]byte(xlsx(f, map[string][][]string{"目录": {{"档号", "题名"}, {"a", "b"}}})), true)
	f.Fuzz(func(t *testing.T, b []byte, workbook bool) {
		name := "目录.csv"
		if workbook {
			name = "目录.xlsx"
		}
		read(t, map[string]string{name: string(b), "a.pdf": ""}, Options{Form: FormTable})
	})
}

func TestScansAreNotReadAsText(t *testing.T) {
	noise, scan := rand.NewChaCha8([32]byte{}), make([]byte, table.HeadBytes)
	for _, header := range []string{"II*\x00\x18\x4a\x4c\x00", "MM\x00*\x00\x4c\x4a\x18", "\xFF\xD8\xFF\xE0\x00\x10JFIF\x00", "\x89PNG\r\n\x1A\n\x00\x00\x00\r"} {
		for i := range 50 {
			_, _ = noise.Read(scan)
			copy(scan, header)
			if got := table.Sniff(scan); got != table.Other {
				t.Fatalf("Sniff of scan %d that begins with %q = %v; want Other", i, header, got)
			}
		}
	}
}

func TestItemsHaveTheLabelAndTermOfTheirVolume(t *testing.T) {
	const volumes = "档号,案卷号,题名,年度,保管期限,密级\nA-1,1,卷,1998,永久,内部\nA-2,2,卷,1999,30年,商业秘密\nB-2,2,卷,1998,10年,\n"
	const inherited = "永久 1998 true false, 30年 1999 true true, 10年 1998 true false"
	for name, tt := range map[string]struct {
		files map[string]string
		want  string
	}{
		"by code": {map[string]string{"案卷目录.csv": volumes,
			"卷内目录.csv": "档号,题名,日期,保管期限,密级,文件名\nA-1-1,甲,1997,,,a\nA-2-1,乙,1997,,内部,b\nA-1-2,丙,1998,10年,公开,c\n"}, inherited},
		"by a number that repeats": {map[string]string{"案卷目录.csv": volumes,
			"卷内目录.csv": "案卷号,题名,日期,保管期限,文件名\n1,甲,1997,,a\n2,乙,1997,,b\n1,丙,1998,10年,c\n"}, inherited},
		"by 案卷档号 in both tables": {map[string]string{"案卷目录.csv": "案卷" + volumes,
			"卷内目录.csv": "案卷档号,题名,日期,保管期限,文件名\nA-1,甲,1997,,a\nA-2,乙,1997,,b\nA-1,丙,1998,10年,c\n"}, inherited},
		"by a sheet with a longer name": {map[string]string{"目录.xlsx": xlsx(t, map[string][][]string{
			"定期（30年）": {{"档号", "题名", "文件名"}, {"A-1", "甲", "a"}, {"A-2", "乙", "b"}, {"A-3", "丙", "c"}},
		})}, "30年 0 false false, 30年 0 false false, 30年 0 false false"},
		"by the sheet": {map[string]string{"目录.xlsx": xlsx(t, map[string][][]string{
			"永久": {{"档号", "题名", "保管期限", "文件名"}, {"A-1", "甲", "", "a"}, {"A-2", "乙", "", "b"}, {"A-3", "丙", "30年", "c"}},
		})}, "永久 0 false false, 永久 0 false false, 30年 0 false false"},
	} {
		maps.Copy(tt.files, map[string]string{"a.pdf": "a", "b.pdf": "b", "c.pdf": "c"})
		var got []string
		d := read(t, tt.files, Options{Item: func(it *Item) error {
			if f := it.Fields(); !f.IsVolume {
				got = append(got, fmt.Sprintf("%s %d %t %t", f.Retention, f.Year, f.Restricted, f.TradeSecret))
			}
			return nil
		}})
		if strings.Join(got, ", ") != tt.want || len(d.Faults) > 0 {
			t.Errorf("%s: items = %q, want %s%s", name, got, tt.want, faults(d))
		}
	}
}

func TestVolumesOutsideTheCatalogue(t *testing.T) {
	const volumes = "档号,题名,保管期限,密级,开放利用意见\nA-1,卷,永久,内部,控制\nA-2,卷,10年,公开,开放\n"
	const first, second = "<保管期限>永久</保管期限><密级>内部</密级><开放利用意见>控制</开放利用意见>", "<保管期限>10年</保管期限>"
	const a, b = "<文件><档号>A-1-1</档号></文件>", "<文件><档号>A-2-1</档号></文件>"
	tree := func(entries string, more map[string]string, volumeFolders ...string) map[string]string {
		codes := append(volumeFolders, "A-1-1", "A-2-1")
		more["目录文件.XML"], more["说明文件.TXT"] = "<目录>"+entries+"</目录>", fmt.Sprintf("移交单位：某局\n内容描述：文书\n档案数量：%d\n", len(codes))
		for _, code := range codes {
			more[code+"/元数据.xml"], more[code+"/a.pdf"] = "<元数据><题名>甲</题名></元数据>", code
		}
		return more
	}

	for name, files := range map[string]map[string]string{
		"in a table without a name": {"AJ.csv": volumes, "JN.csv": "档号,题名\nA-1-1,甲\nA-2-1,乙\n", "A-1-1.pdf": "a", "A-2-1.pdf": "b"},
		"in a table beside the XML": tree(a+b, map[string]string{"案卷目录.csv": volumes}),
		"as groups":                 tree("<案卷><信息>"+first+"</信息><卷内>"+a+"</卷内></案卷><案卷>"+b+second+"</案卷>", map[string]string{}),
		"as entries before":         tree("<卷><档号>A-1</档号>"+first+"</卷>"+a+"<卷><档号>A-2</档号>"+second+"</卷>"+b, map[string]string{}, "A-1", "A-2"),
		"as entries around":         tree("<卷><档号>B</档号>"+first+a+"</卷><卷><档号>C</档号>"+second+b+"</卷>", map[string]string{}, "B", "C"),
	} {
		got := map[string]string{}
		d := read(t, files, Options{Item: func(it *Item) error {
			f := it.Fields()
			got[f.Code] = fmt.Sprintf("%s %t %s", f.Retention, f.Restricted, f.Opening)
			return nil
		}})
		if got["A-1-1"] != "永久 true CONTROLLED" || got["A-2-1"] != "10年 false " {
			t.Errorf("%s: items = %q%s", name, got, faults(d))
		}
	}
}

func TestInheritedValuesStayOutOfTheDescription(t *testing.T) {
	d := read(t, map[string]string{"案卷目录.csv": "档号,题名,保管期限,密级\nA-1,卷,永久,内部\n", "卷内目录.csv": "档号,题名\nA-1-1,甲\n", "A-1-1.pdf": "a"}, Options{})
	if value(d.Metadata, table.Retention)+value(d.Metadata, table.Level) != "" {
		t.Errorf("description = %v, which changes the submission's ID", d.Metadata)
	}
}
