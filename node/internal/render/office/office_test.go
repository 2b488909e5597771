package office

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/beevik/etree"
	"github.com/xuri/excelize/v2"

	"dengbei/registry/inspection/delivery"
)

const rtfFields = `{\rtf1 a{\field{\*\fldinst IF {\field{\*\fldinst DATE}{\fldrslt 1}} = 2}{\fldrslt 2009}}\chdate\par{\field{\*\fldinst PAGE}{\fldrslt 7}}}`

func TestRTFKeepsOnlyPageNumbersAsFields(t *testing.T) {
	f, err := Read([]byte(rtfFields))
	const want = `{\rtf1 a{{2009}}\par{\field{\*\fldinst PAGE}{\fldrslt 7}}}`
	if got := bytes.ReplaceAll(f.Frozen, []byte("\n"), nil); err != nil || string(got) != want || !slices.Equal(f.Text.Passages, []string{"a2009"}) {
		t.Errorf("Read = %s with %q, %v; want %s with a2009", got, f.Text.Passages, err, want)
	}
}

func TestTheFirstHeaderMustBePrinted(t *testing.T) {
	f, err := Read([]byte(`{\rtf1\titlepg{\header a\par}{\headerf b\par}\sect{\headerf c\par}}`))
	if err != nil || !slices.Equal(f.Text.Passages, []string{"b"}) {
		t.Errorf("Read = %q, %v; want b", f.Text.Passages, err)
	}
}

func TestWorkbookCells(t *testing.T) {
	const sheet = "Sheet1"
	x := excelize.NewFile()
	defer x.Close()
	var b bytes.Buffer
	for _, err := range []error{
		x.SetCellStr(sheet, "A1", "合并"), x.MergeCell(sheet, "A1", "A2"), x.SetCellBool(sheet, "B2", true), x.SetCellStr(sheet, "C1", "隐藏"),
		x.SetColVisible(sheet, "C", false), x.SetCellFormula(sheet, "D1", "TODAY()"), x.Write(&b),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
	if f, err := Read(b.Bytes()); err != nil || !f.Unstored || !slices.Equal(f.Text.Passages, []string{"合并", "TRUE"}) {
		t.Errorf("Read = %q, formula without a value: %t, %v; want 合并 and TRUE, and one", f.Text.Passages, f.Unstored, err)
	}
}

func TestCellsThatRepeatToTheLastColumn(t *testing.T) {
	const rows = 30_000 // column by column, they take a minute
	sheet := `<spreadsheet><table><table-column/><table-column visibility="collapse" number-columns-repeated="2"/>` +
		`<table-row><table-cell number-columns-repeated="2"><p>甲</p></table-cell><table-cell><p>隐藏</p></table-cell>` +
		`<table-cell number-columns-repeated="16380"/><table-cell number-columns-repeated="9"><p>乙</p></table-cell></table-row>` +
		strings.Repeat(`<table-row number-rows-repeated="2"><table-cell number-columns-repeated="16384"/></table-row>`, rows) + `</table></spreadsheet>`

	doc := etree.NewDocument()
	if err := doc.ReadFromString(sheet); err != nil {
		t.Fatal(err)
	}

	r := &reader{}
	(&odfReader{reader: r, archive: emptyArchive(), hidden: map[string]bool{}}).walk(&doc.Element, once, false)
	if want := []string{"甲", "乙"}; !slices.Equal(r.Text.Passages, want) {
		t.Errorf("passages = %q; want %q", r.Text.Passages, want)
	}
}

func emptyArchive() *archive { return newArchive(&delivery.DocumentParts{}) }

// FuzzParts gives the same bytes to the reader of each format, since changes to a whole file seldom reach them.
func FuzzParts(f *testing.F) {
	f.Add([]byte(rtfFields))
	f.Add([]byte("\x09\x08\x02\x00\x00\x06\x06\x00\x0E\x00cell..\x01\x00\x01\x00\x00\x00\xFF\xFF\x07\x02\x00\x00\x14\x00\x05\x00\x02\x00\x00&D"))
	f.Add([]byte(`<p><fldSimple><sdt/><fldChar fldCharType="end"/></fldSimple><fld/><spreadsheet><table><table-row><c><f/></c></table-row></table></spreadsheet></p>`))
	f.Fuzz(func(t *testing.T, b []byte) {
		r := &reader{}
		if doc := etree.NewDocument(); doc.ReadFromBytes(b) == nil {
			(&docxReader{reader: r, archive: emptyArchive(), notes: map[string]presence{}}).walk(&doc.Copy().Element, once)
			(&odfReader{reader: r, archive: emptyArchive(), hidden: map[string]bool{}}).walk(&doc.Copy().Element, once, false)
			r.drawing(&doc.Element, once)
		}
		(&wordWriter{archive: emptyArchive()}).page(string(b))
		(&equation{rest: string(b)}).text(0)
		unreadElement(b, nil)
		_, _ = Unflatten(b)
		r.rtf(bytes.Clone(b))
		r.xls(bytes.Clone(b))
		r.ppt(bytes.Clone(b))
		r.pptObject(bytes.Clone(b))
		_, _ = r.doc(bytes.Clone(b), bytes.Clone(b)), (&worksheet{reader: r}).read(b)
		if slices.Contains(r.Text.Passages, "") {
			t.Error("a passage is empty")
		}
	})
}

func TestEquationsAsText(t *testing.T) {
	for code, want := range map[string]string{
		` \o\ac(○,优)`: "(优)", `\o\ac(□,√)`: "[√]", `3\f(a+b,2)`: "3((a+b)/2)", `\r(,2)\r(3,x)`: "√(2)(x)^(1/3)", `x\s\up 6(2)\,y`: "x^2,y",
		`\o(\s\up 8(上),\s\do 3(下))`: "上下", `\b\bc\|(x) \* MERGEFORMAT`: "|x|", `\f(1,(`: "(1/())",
	} {
		if got := (&equation{rest: code}).text(0); got != want {
			t.Errorf("EQ %s = %q; want %q", code, got, want)
		}
	}
}

func TestPPTContainersThatHoldNoRecords(t *testing.T) {
	const text = "\x00\x00\xA8\x0F\x02\x00\x00\x00ab"
	for _, content := range []string{"PK\x03\x04\x14\x00\x06\x00\x08\x00", "<?xml vers"} {
		r := &reader{}
		if r.pptObject(data("\x0F\x00\xEE\x03\x1C\x00\x00\x00\x0F\x00\x28\x04\x0A\x00\x00\x00" + content + text)); !slices.Equal(r.Text.Passages, []string{"ab"}) {
			t.Errorf("after %q: %q; want ab", content, r.Text.Passages)
		}
	}
}
