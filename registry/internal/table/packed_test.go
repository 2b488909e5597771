package table

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

func TestPackedRowsKeepCellsThatComeInAnyOrder(t *testing.T) {
	plain := &builder{ctx: t.Context(), budget: new(Budget(MaxMemory))}
	packed := &builder{ctx: t.Context(), budget: new(Budget(MaxMemory)), packs: true}
	random := rand.New(rand.NewPCG(1, 2))
	for i := range 3000 {
		row, column, value := random.IntN(1000), random.IntN(10), fmt.Sprint(i, strings.Repeat("字", random.IntN(200)))
		for _, b := range []*builder{plain, packed} {
			if err := b.set(row, column, value); err != nil {
				t.Fatal(err)
			}
		}
	}

	if n := len(packed.sheet.packed.blocks); n < 40 {
		t.Errorf("%d blocks; want those that have grown to be split", n)
	}
	Unpack(&packed.sheet)
	if !slices.EqualFunc(packed.sheet.Rows, plain.sheet.Rows, slices.Equal) || *packed.budget != *plain.budget {
		t.Error("the packed rows, or what they have spent, differ from the plain ones")
	}
}

func TestALongTextIsReadAcrossItsParts(t *testing.T) {
	const rows = 3 * textPartBytes / 40
	for _, form := range []struct{ first, line, cell string }{
		{"sep=;\r\n", "%d;\"of two\r\nlines\";and some more text\r\n", "of two\nlines"},
		{"", "%d   lined up   with blanks between them\r\r\n", "lined up"},
		{"", "%d,\"stray,a quotation mark,that never ends\n", `"stray`},
	} {
		text := []byte(form.first)
		for i := range rows {
			text = fmt.Appendf(text, form.line, i)
		}

		sheets, err := ReadPacked(t.Context(), text, nil, new(Budget(MaxMemory)))
		if err != nil || len(sheets) != 1 || RowCount(&sheets[0]) != rows {
			t.Fatalf("%q: %d sheets, %v; want one of %d rows", form.line, len(sheets), err, rows)
		}
		for i := range rows {
			if got := RowAt(&sheets[0], i); len(got) < 3 || got[0] != fmt.Sprint(i) || got[1] != form.cell {
				t.Fatalf("%q: row %d is %q", form.line, i, got)
			}
		}
	}
}
