package delivery

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/xuri/excelize/v2"
	"golang.org/x/text/encoding/traditionalchinese"

	"dengbei/registry/internal/table"
)

func TestSheetsOfEveryFormat(t *testing.T) {
	b := append(oneSheet("档号|题名|日期", "", "A-1|一, \"二\"\n三|date:2024-03-05", "A-2|merged|"), Sheet{Name: "其他", Hidden: true, Rows: [][]string{{"", "x"}}})
	want := [][]string{{"档号", "题名", "日期"}, nil, {"A-1", "一, \"二\"\n三", "2024-03-05"}, {"A-2", "一, \"二\"\n三"}}
	for _, f := range formats {
		got, err := Sheets(t.Context(), []byte(f.save(t, b)))
		if err != nil || len(got) == 0 || !reflect.DeepEqual(got[0].Rows, want) || f.sheets && (len(got) != 2 || !reflect.DeepEqual(got[1], b[1])) {
			t.Errorf("%s: Sheets = %+v, %v", f.name, got, err)
		}
	}
}

func TestSheetsOfOtherSources(t *testing.T) {
	numbers := func(from1904 bool, password string) string {
		f := excelize.NewFile()
		defer f.Close()
		noError(t, f.SetWorkbookProps(&excelize.WorkbookPropsOptions{Date1904: &from1904}))
		noError(t, f.SetSheetRow("Sheet1", "A1", &[]float64{45356, 45356.5, 1, 2, 20240305}))
		for column, format := range []string{`[DBNum1][$-804]yyyy"年"m"月"`, "yyyy/m/d h:mm", "0000", "0.00", "yyyy-mm-dd"} {
			style, err := f.NewStyle(&excelize.Style{CustomNumFmt: &format})
			noError(t, err)
			noError(t, f.SetCellStyle("Sheet1", table.ColumnName(column)+"1", table.ColumnName(column)+"1", style))
		}
		var out bytes.Buffer
		noError(t, f.Write(&out, excelize.Options{Password: password}))
		return out.String()
	}
	cells := slices.Concat(biffRecord(0x809, words16(0x500, 0x10, 0, 0)), biffRecord(0x204, words16(0, 0, 0, 4), []byte("\xB5\xB5\xBA\xC5")),
		biffRecord(0xBD, words16(0, 1, 0, 7<<2|2, 0, 0, 150<<2|3, 0, 2)), biffRecord(0x06, words16(0, 3, 0, 0, 0, 0, 0xFFFF)),
		biffRecord(0x207, words16(1), []byte("x")), biffRecord(0x0A))
	for name, tt := range map[string]struct{ content, want string }{
		"cells by their values":     {numbers(false, ""), "[[2024-03-05 2024-03-05 12:00:00 0001 2 20240305]]"},
		"days from 1904":            {numbers(true, ""), "[[2028-03-06 2028-03-06 12:00:00 0001 2 20240305]]"},
		"Excel's default key":       {numbers(false, "VelvetSweatshop"), "[[2024-03-05 2024-03-05 12:00:00 0001 2 20240305]]"},
		"a bare stream of Excel 5":  {string(cells), "[[档号 7 1.5 x]]"},
		"dBASE":                     {saveDBase(t, oneSheet("DH|题名", "A-1|通知")), "[[DH 题名] [A-1 通知]]"},
		"a line that names its sep": {"sep=|\na,b|c\n", "[[a,b c]]"},
		"a title above tabs":        {"目录, 2024\n档号\t题名\n1\t甲,乙\n", "[[目录, 2024] [档号 题名] [1 甲,乙]]"},
		"full-width commas":         {"档号，题名\n1，甲\n", "[[档号 题名] [1 甲]]"},
		"values kept as text":       {"a,b\n=\"0001\",'0002\n", "[[a b] [0001 0002]]"},
		"a stray quotation mark":    {"档号,题名,密级\n1,\"甲,公开\n2,乙,机密\n", `[[档号 题名 密级] [1 "甲 公开] [2 乙 机密]]`},
		"Big5":                      {inEncoding(t, traditionalchinese.Big5, "檔號,題名,密級\n1,年度工作計畫,機密\n"), "[[檔號 題名 密級] [1 年度工作計畫 機密]]"},
	} {
		if got, err := Rows(t.Context(), name, []byte(tt.content)); err != nil || fmt.Sprint(got) != tt.want {
			t.Errorf("%s: Rows = %v, %v; want %s", name, got, err, tt.want)
		}
	}
}

// withSheet is a workbook whose only sheet has the given XML.
func withSheet(t testing.TB, sheet string) string { return zipOfParts(t, partsWithSheet(sheet)) }

func partsWithSheet(sheet string) map[string]string {
	return map[string]string{
		"xl/workbook.xml": `<workbook xmlns="http://schemas.openxmlformats.org/spreadsheetml/2006/main" xmlns:r="http://schemas.openxmlformats.org/officeDocument/2006/relationships">` +
			`<sheets><sheet name="a" sheetId="1" r:id="r"/></sheets></workbook>`,
		"xl/_rels/workbook.xml.rels": `<Relationships xmlns="http://schemas.openxmlformats.org/package/2006/relationships"><Relationship Id="r" Target="worksheets/sheet1.xml"/></Relationships>`,
		"_rels/.rels": `<Relationships xmlns="http://schemas.openxmlformats.org/package/2006/relationships">` +
			`<Relationship Id="r" Type="http://schemas.openxmlformats.org/officeDocument/2006/relationships/officeDocument" Target="xl/workbook.xml"/></Relationships>`,
		"xl/worksheets/sheet1.xml": sheet,
	}
}

const twoCells = `<worksheet><sheetData><row r="1"><c r="A1"><v>1</v></c></row><row r="2"><c r="B2"><v>2</v></c></row></sheetData></worksheet>`

// The library keeps parts and sheets in maps, whose order must not show.
func TestAWorkbookIsAlwaysReadAlike(t *testing.T) {
	const picture = `<Relationships><Relationship Id="r" Target="media/image1.png"/></Relationships>`
	workbook := partsWithSheet("")["xl/workbook.xml"]
	for name, tt := range map[string]struct {
		parts map[string]string
		want  string
	}{
		"pictures in cells of WPS": {map[string]string{"xl/_rels/cellimages.xml.rels": picture, "xl/_rels/z.xml.rels": picture}, "[[1] [ 2]]"},
		"a part in other case":     {map[string]string{"xl/worksheets/Sheet1.xml": `<worksheet><mergeCell ref="A1:A2"/></worksheet>`}, "[[1] [ 2]]"},
		"several damaged parts":    {map[string]string{"xl/a.xml": "<a", "xl/b.xml": "<b", "xl/c.xml": "<c"}, "xl/a.xml"},
		"sheets of one name": {
			map[string]string{"xl/workbook.xml": strings.Replace(workbook, "</sheets>", `<sheet name="A" sheetId="2" r:id="r"/></sheets>`, 1)},
			`two sheets are named "A"`,
		},
	} {
		parts := partsWithSheet(twoCells)
		maps.Copy(parts, tt.parts)
		content := []byte(zipOfParts(t, parts))
		for range 20 {
			if got := fmt.Sprint(Rows(t.Context(), "a.xlsx", content)); !strings.Contains(got, tt.want) {
				t.Fatalf("%s: Rows = %s; want %s", name, got, tt.want)
			}
		}
	}
}

// A table is read whole or not at all, and one that would take gigabytes or hours is refused.
func TestTablesThatAreRefused(t *testing.T) {
	wide := make([]string, table.MaxColumns)
	wide[0], wide[table.MaxColumns-1] = "档号", "题名"
	wideRows := xlsx(t, map[string][][]string{"目录": slices.Repeat([][]string{wide}, 20)})
	many := func(row string) string { return "档号,题名" + strings.Repeat("\n"+row, 2000) + "\na,b" }
	stream, dbase := biffStream(oneSheet("a|b")), saveDBase(t, oneSheet("a", "b"))
	for name, tt := range map[string]struct {
		content string
		budget  table.Budget
		want    error
	}{
		"wide rows":                {wideRows, table.MaxMemory, nil},
		"wide rows, no room":       {wideRows, 1 << 18, table.ErrTooLarge},
		"a long text":              {xlsx(t, map[string][][]string{"目录": {{strings.Repeat("题", 30_000)}}}), table.MaxMemory, table.ErrTooLarge},
		"a text full of escapes":   {xlsx(t, map[string][][]string{"目录": {{strings.Repeat("_x0041_", 4000)}}}), table.MaxMemory, table.ErrTooLarge},
		"empty rows":               {many(""), 45_000, table.ErrTooLarge},
		"empty rows and room":      {many(""), 60_000, nil},
		"short rows":               {many("1"), 550_000, table.ErrTooLarge},
		"short rows and room":      {many("1"), 650_000, nil},
		"too many columns":         {strings.Repeat("a,", table.MaxColumns+1), table.MaxMemory, table.ErrTooLarge},
		"too many columns in HTML": {"<table><tr><td colspan=999999>a<td>b", table.MaxMemory, table.ErrTooLarge},
		"too many sheets":          {saveXML(t, make(book, table.MaxSheets+1)), table.MaxMemory, table.ErrTooLarge},
		"a cell repeated for ever": {`<d t="opendocument.spreadsheet"><table><table-row number-rows-repeated="999999999"><table-cell number-columns-repeated="999">x</table-cell></table-row></table></d>`, 1 << 20, table.ErrTooLarge},
		"a whole sheet":            {withSheet(t, twoCells), table.MaxMemory, nil},
		"a sheet that is cut off":  {withSheet(t, twoCells[:strings.Index(twoCells, `<row r="2"`)]), table.MaxMemory, table.ErrDamaged},
		"rows out of order":        {withSheet(t, strings.Replace(twoCells, `r="1"`, `r="3"`, 1)), table.MaxMemory, table.ErrDamaged},
		"XLS that is cut off":      {string(stream[:len(stream)-4]), table.MaxMemory, table.ErrDamaged},
		"XLS with a password":      {string(slices.Concat(stream[:12], biffRecord(0x2F, words16(1)), stream[12:])), table.MaxMemory, table.ErrEncrypted},
		"dBASE that is cut off":    {dbase[:len(dbase)-1], table.MaxMemory, table.ErrDamaged},
		"XLSB":                     {zipOfParts(t, map[string]string{"xl/workbook.bin": ""}), table.MaxMemory, table.ErrUnsupported},
		"a document":               {zipOfParts(t, map[string]string{"word/document.xml": ""}), table.MaxMemory, table.ErrNotTable},
	} {
		if _, err := table.Read(t.Context(), []byte(tt.content), &tt.budget); !errors.Is(err, tt.want) {
			t.Errorf("%s: %v; want %v", name, err, tt.want)
		}
	}
}

// fuzzSheets wants that a file gives sheets within the limits or an error of the reader, and that the sheets can be laid out and searched.
func fuzzSheets(t *testing.T, content []byte) {
	budget := table.Budget(1 << 20)
	sheets, err := table.Read(t.Context(), content, &budget)
	if err != nil && tableProblem(err) == "" {
		t.Fatalf("Read: %v", err)
	}
	for _, s := range sheets {
		if len(s.Rows) > table.MaxRows {
			t.Errorf("%d rows", len(s.Rows))
		}
		for c := range s.Levels(nil) {
			if c.Row >= len(s.Rows) || c.Column >= len(s.Rows[c.Row]) {
				t.Errorf("%+v is no cell", c)
			}
		}
		if l := s.Layout(nil); len(l.Entries)+len(l.Skipped) > len(s.Rows) {
			t.Errorf("%d entries and %d skipped of %d rows", len(l.Entries), len(l.Skipped), len(s.Rows))
		}
	}
}

var fuzzBook = oneSheet("年度：2024", "档号|题名|密级|日期", "A-1|通知|公开|date:2024-03-05", "A-2|merged|同上|", "合计")

// FuzzBinarySheets is for the readers of XLS and dBASE.
func FuzzBinarySheets(f *testing.F) {
	f.Add(biffStream(fuzzBook))
	f.Add([]byte(saveXLS(f, fuzzBook)))
	f.Add([]byte(saveDBase(f, oneSheet("DH|TM", "A-1|通知"))))
	f.Fuzz(fuzzSheets)
}

// FuzzTextSheets is for the readers of HTML, XML and separated text, and for the XML in XLSX and OpenDocument.
func FuzzTextSheets(f *testing.F) {
	f.Add(saveHTML(fuzzBook), false)
	f.Add(saveXML(f, fuzzBook), false)
	f.Add(`<d t="opendocument.spreadsheet"><table name="a"><table-row><table-cell number-columns-repeated="2"><p>档号</p></table-cell></table-row></table></d>`, false)
	f.Add(list, false)
	f.Add(twoCells, true)
	f.Fuzz(func(t *testing.T, text string, inWorkbook bool) {
		if inWorkbook {
			text = withSheet(t, text)
		}
		fuzzSheets(t, []byte(text))
	})
}

func TestSheetSecrecyIsItsStrictestCell(t *testing.T) {
	for _, tt := range []struct {
		rows [][]string
		want table.Secrecy
		row  int
	}{
		{[][]string{{"题名", "密级"}, {"通知", "公开"}}, table.Unmarked, 0},
		{[][]string{{"题名"}, {"机密★10年"}, {"绝密★"}}, table.Doubtful, 1},
		{[][]string{{"机密★10年"}, {"题名", "密级"}, {"通知", "秘密"}}, table.Classified, 2},
	} {
		if got, row := (&Sheet{Rows: tt.rows}).Secrecy(nil); got != tt.want || row != tt.row {
			t.Errorf("%q: %d in row %d; want %d in row %d", tt.rows, got, row, tt.want, tt.row)
		}
	}
}
