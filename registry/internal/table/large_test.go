package table

import (
	"archive/zip"
	"bytes"
	"errors"
	"io"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/xuri/excelize/v2"
)

// workbookWith returns a workbook with cells of many kinds, whose first sheet has passed through change.
func workbookWith(t testing.TB, change func(sheet string) string) []byte {
	f := excelize.NewFile()
	zeros, _ := f.NewStyle(&excelize.Style{CustomNumFmt: new("0000")})
	_, errSheet := f.NewSheet("隐藏")
	err := errors.Join(errSheet, f.SetSheetVisible("隐藏", false), f.SetCellValue("隐藏", "AB3", "远"),
		f.SetSheetRow("Sheet1", "A1", &[]any{"a & <b>", " 两\n行 ", 7, 0.1 + 0.2, true, time.Date(1990, 3, 5, 0, 0, 0, 0, time.UTC), "_x0041_\x01"}),
		f.SetSheetRow("Sheet1", "B2", &[]any{"下", 12}), f.SetCellStyle("Sheet1", "C2", "C2", zeros), f.MergeCell("Sheet1", "A1", "A2"),
		f.SetCellRichText("Sheet1", "A5", []excelize.RichTextRun{{Text: "富"}, {Text: "文本"}}))
	written, errWrite := f.WriteToBuffer()
	if err := errors.Join(err, errWrite); err != nil {
		t.Fatal(err)
	}
	z, _ := zip.NewReader(bytes.NewReader(written.Bytes()), int64(written.Len()))
	var out bytes.Buffer
	w := zip.NewWriter(&out)
	for _, part := range z.File {
		content, _ := readPart(part, 1<<20)
		to, _ := w.Create(part.Name)
		if part.Name == "xl/worksheets/sheet1.xml" {
			content = []byte(change(string(content)))
		}
		to.Write(content)
	}
	padding, _ := w.Create("xl/media/large.bin")
	io.WriteString(padding, strings.Repeat(" ", maxHeldPart+1))
	w.Close()
	return out.Bytes()
}

func TestLargeWorkbooksReadLikeSmallOnes(t *testing.T) {
	const more = `<row><c t='inlineStr'><is><t><![CDATA[x > <y>]]></t><rPh><t>音</t></rPh></is></c><!-- <c> --><c t="str"><f>A1&gt;1</f><v>果</v></c><c/></row>`
	content := workbookWith(t, func(sheet string) string { return strings.Replace(sheet, "</sheetData>", more+"</sheetData>", 1) })
	want, err := Read(t.Context(), content, new(Budget(MaxMemory)))
	if err != nil || len(want) != 2 || len(want[0].Rows) != 6 {
		t.Fatalf("Read = %v, %v", want, err)
	}
	if got, err := ReadLarge(t.Context(), content, nil, new(Budget(MaxMemory))); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("ReadLarge = %#v, %v; want %#v", got, err, want)
	}
	cut := workbookWith(t, func(sheet string) string { return sheet[:strings.Index(sheet, "</row>")+len("</row>")] })
	if _, err := ReadLarge(t.Context(), cut, nil, new(Budget(MaxMemory))); !errors.Is(err, ErrDamaged) {
		t.Errorf("ReadLarge of a sheet that ends early: %v; want it damaged", err)
	}
}

func FuzzLargeSheet(f *testing.F) {
	f.Add(`<x:worksheet><row r="2"><c r="B2" t="s"><v>0</v></c><c t="inlineStr"><t><![CDATA[]]></t></c></row><mergeCell ref="B2:B3"/></x:worksheet>`)
	f.Fuzz(func(t *testing.T, sheet string) {
		var b bytes.Buffer
		w := zip.NewWriter(&b)
		part, _ := w.CreateHeader(&zip.FileHeader{Name: "sheet"})
		io.WriteString(part, sheet)
		w.Close()
		z, _ := zip.NewReader(bytes.NewReader(b.Bytes()), int64(b.Len()))
		err := (&builder{ctx: t.Context(), budget: new(Budget(1 << 20))}).streamCells(z.File[0], []string{"a"}, &survey{})
		if err != nil && !errors.Is(err, ErrDamaged) && !errors.Is(err, ErrTooLarge) {
			t.Errorf("streamCells: %v; want it damaged or too large", err)
		}
	})
}
