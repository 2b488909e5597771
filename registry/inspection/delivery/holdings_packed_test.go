package delivery

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"dengbei/registry/internal/table"
)

// longCatalogue has many blocks of rows, with all that a reader changes in its cells or joins.
func longCatalogue(name string) book {
	lines := []string{"文书目录", "档号|题名|责任者|BGQX|密级|电子文件名|备注"}
	for i := range 600 {
		author, level := fmt.Sprint("县政府", i), "公开"
		switch {
		case i%7 == 3:
			author = "同上"
		case i%7 == 5:
			author = mergedUp
		case i%50 == 1:
			level = "机密"
		}
		item := fmt.Sprintf("Z1-2024-%04d|关于第%d项工作的通知|%s|%d|%s", i, i, author, i%2+1, level)
		if lines = append(lines, fmt.Sprint(item, "|", i, ".pdf|正文")); i%7 == 0 {
			lines = append(lines, fmt.Sprint(item, "|", i, "-2.pdf|附件"))
		}
		if i%140 == 21 {
			lines = append(lines, "", fmt.Sprint("年度：", 2000+i/140), "二、自传材料")
		}
	}
	b := oneSheet(lines...)
	b[0].Name = name
	return b
}

// readAll says all that an import asks of the entries of a file, which it asks for in no order.
func readAll(t *testing.T, f HoldingsFile) (said []string) {
	budget := int64(1 << 30)
	sheets, _, err := f.Read(t.Context(), map[string]string{"BGQX": table.Retention}, &budget)
	if err != nil || len(sheets) != 1 || sheets[0].Len() < 600 || (sheets[0].Entries == nil) != f.Packed {
		t.Fatalf("Read = %v, %v; want one sheet of 600 entries, packed: %t", sheets, err, f.Packed)
	}
	h := sheets[0]
	h.Compose(Composition{Element: table.Title, Pattern: "{责任者}{题名}"})
	h.MapValues(func(v *CodedValue) string { return map[string]string{"1": "永久"}[v.Value] })

	said = append(said, fmt.Sprint(budget, h.Skipped))
	for _, n := range rand.New(rand.NewPCG(1, 2)).Perm(h.Len()) {
		it, faults := h.Item(n)
		declared, mark := h.Secrecy(n)
		e := h.Entry(n)
		said = append(said, fmt.Sprintf("%q %v", e.Cells, fmt.Sprint(e.Row, e.Section, e.Stated, len(e.Later), it.Metadata, faults, declared, mark, h.Doubts(n), h.Misread(n))))
	}
	return said
}

func TestPackedHoldingsReadLikeOthers(t *testing.T) {
	for _, format := range formats {
		if !slices.Contains([]string{"XLSX", "XML", "OpenDocument", "HTML in GBK", "CSV"}, format.name) { // saveXLS writes only small books
			continue
		}
		for _, name := range []string{"目录", "干部人事档案目录"} {
			f := HoldingsFile{Name: name + format.extension, Content: []byte(format.save(t, longCatalogue(name)))}
			want := readAll(t, f)
			f.Packed = true
			got := readAll(t, f)
			for i := range max(len(got), len(want)) {
				if len(got) != len(want) || got[i] != want[i] {
					t.Fatalf("%s as %s: %d lines with %s; want %d with %s", name, format.name, len(got), got[i], len(want), want[i])
				}
			}
		}
	}
}
