package table

import (
	"errors"
	"fmt"
	"reflect"
	"runtime"
	"strings"
	"testing"
)

// withLastColumn returns a workbook in which so many further rows have a cell with some content in column XFD.
func withLastColumn(t *testing.T, rows int, content string) []byte {
	more := []string{"<row r=\"6\"><c t=\"inlineStr\"><is><t>两\r\n行</t></is></c></row>"}
	for row := 7; row < 7+rows; row++ {
		more = append(more, fmt.Sprintf(`<row r="%d"><c r="XFD%[1]d" t="inlineStr">%s</c></row>`, row, content))
	}

	return workbookWith(t, func(sheet string) string {
		return strings.Replace(sheet, "</sheetData>", strings.Join(more, "")+"</sheetData>", 1)
	})
}

func TestBlanksInTheLastColumnCostLittle(t *testing.T) {
	const rows, mostBytes = 3000, 100 << 20 // the gaps of these rows would take 800 MB

	shown := func(n float64, id int, code string, _ bool) string { return fmt.Sprint(n, id, code) }
	for _, format := range []Formatter{nil, shown} {
		want, err := ReadFormatted(t.Context(), withLastColumn(t, 0, ""), new(Budget(MaxMemory)), format)
		if err != nil {
			t.Fatal(err)
		}

		for _, blank := range []string{"<is><t> </t></is>", `<f>""</f>`} {
			content := withLastColumn(t, rows, blank)

			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			got, err := ReadFormatted(t.Context(), content, new(Budget(MaxMemory)), format)
			runtime.ReadMemStats(&after)

			if err != nil || !reflect.DeepEqual(got, want) {
				t.Errorf("with %s: %#v, %v; want %#v", blank, got, err, want)
			}
			if used := after.TotalAlloc - before.TotalAlloc; used > mostBytes {
				t.Errorf("with %s: %d MB allocated", blank, used>>20)
			}
		}
	}
}

func TestValuesInTheLastColumnAreRefused(t *testing.T) {
	_, err := Read(t.Context(), withLastColumn(t, 3000, "<is><t>x</t></is>"), new(Budget(MaxMemory)))
	if !errors.Is(err, LimitError{LimitColumns, MaxColumns}) {
		t.Errorf("Read: %v; want the limit of columns", err)
	}
}
