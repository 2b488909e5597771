package pdffonts

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/pdfcpu/pdfcpu/pkg/api"
	"github.com/pdfcpu/pdfcpu/pkg/pdfcpu"
	"github.com/pdfcpu/pdfcpu/pkg/pdfcpu/model"
)

func withCarlito(fileName string) string {
	if strings.HasPrefix(fileName, "Carlito") {
		return strings.TrimSuffix(fileName, ".ttf")
	}
	return ""
}

func TestSubstitute(t *testing.T) {
	for name, want := range map[string]string{
		"Times New Roman": "Times-Roman", "Times New Roman,Bold": "Times-Bold", "TimesNewRomanPSMT": "Times-Roman",
		"TimesNewRomanPS-BoldItalicMT": "Times-BoldItalic", "ArialMT": "Helvetica", "Arial-ItalicMT": "Helvetica-Oblique",
		"ABCDEE+Arial Narrow,Bold": "Helvetica-Narrow-Bold", "CourierNewPS-BoldMT": "Courier-Bold", "LiberationSans-Regular": "Helvetica",
		"Calibri,Bold": "Carlito-Bold", "Cambria": "", "Calibri Light": "", "Arial Black": "", "ArialUnicodeMS": "", "Wingdings": "", ",": "",
	} {
		if got := substitute(name, withCarlito); got != want {
			t.Errorf("substitute(%q) = %q; want %q", name, got, want)
		}
	}
}

// inForm returns a PDF whose only font is written into the resources of a form.
func inForm(descriptor string) []byte {
	file, table := []byte("%PDF-1.5\n"), ""
	for i, o := range []string{
		"<</Type/Catalog/Pages 2 0 R>>", "<</Type/Pages/Kids[3 0 R]/Count 1>>",
		"<</Type/Page/Parent 2 0 R/MediaBox[0 0 9 9]/Resources<</XObject<</X 4 0 R>>>>>>",
		"<</Subtype/Form/BBox[0 0 9 9]/Resources<</Font<</F<</Type/Font/Subtype/TrueType/BaseFont/ArialMT/FontDescriptor 5 0 R>>>>>>" +
			"/Length 5>>\nstream\nBT ET\nendstream",
		"<</Type/FontDescriptor" + descriptor + ">>",
	} {
		table += fmt.Sprintf("%010d 00000 n \n", len(file))
		file = fmt.Appendf(file, "%d 0 obj\n%s\nendobj\n", i+1, o)
	}
	return fmt.Appendf(file, "xref\n0 6\n0000000000 65535 f \n%strailer\n<</Size 6/Root 1 0 R>>\nstartxref\n%d\n%%%%EOF\n", table, len(file))
}

func TestUpdate(t *testing.T) {
	read := func(file []byte) *model.Context {
		t.Helper()
		doc, err := pdfcpu.Read(t.Context(), bytes.NewReader(file), model.NewStatelessConfiguration())
		if err != nil {
			t.Fatal(err)
		}
		return doc
	}
	update := func(file []byte) ([]byte, error) {
		return Update(io.NewSectionReader(bytes.NewReader(file), 0, int64(len(file))), Changes{ForPDFA: true, Installed: withCarlito})
	}
	var packed bytes.Buffer // with streams of objects and of cross-references
	if err := api.WriteContext(t.Context(), read(inForm("")), &packed); err != nil {
		t.Fatal(err)
	}
	for name, file := range map[string][]byte{"plain": inForm(""), "packed": packed.Bytes()} {
		more, err := update(file)
		if err != nil || !bytes.Contains(more, []byte("stream\nBT ET\nendstream")) {
			t.Fatalf("%s: Update = %q, %v; want the form with its content", name, more, err)
		}
		if form := read(append(file, more...)).Table[4].Object.PDFString(); !strings.Contains(form, "/BaseFont/Helvetica") {
			t.Errorf("%s: the form is %s; want Helvetica in it", name, form)
		}
	}
	if more, err := update(inForm("/FontFile2 4 0 R")); more != nil || err != nil {
		t.Errorf("Update with an embedded font = %q, %v; want no change", more, err)
	}
	for _, file := range []string{"", "%PDF-1.4", "%PDF-1.4 startxref 9"} {
		if _, err := update([]byte(file)); err == nil {
			t.Errorf("Update(%q) succeeds", file)
		}
	}
}
