package delivery

import (
	"bytes"
	"slices"
	"testing"

	"golang.org/x/text/encoding/simplifiedchinese"

	"dengbei/registry/intake"
)

func exportedItems() []Item {
	return []Item{
		{Path: "1", Metadata: []intake.Element{{Name: "题名", Value: "=1+1"}, {Name: "备注", Value: "'甲"}}, Files: []string{"a|b.txt", "50%7C.txt"}},
		{Path: "2", Metadata: []intake.Element{{Name: "题名", Value: "合计"}, {Name: "备注", Value: "同上"}, {Name: "备注", Value: "乙\n丙"}}},
	}
}

func TestExportedCatalogueIsReadAsWritten(t *testing.T) {
	written := WriteExported(exportedItems())
	savedAgain, err := simplifiedchinese.GBK.NewEncoder().Bytes(bytes.TrimPrefix(written, []byte("\uFEFF")))
	if err != nil || bytes.Contains(written, []byte(",=")) {
		t.Fatalf("catalogue %q, %v; want one without a formula", written, err)
	}

	for name, content := range map[string][]byte{
		"as written": written, "in GBK": savedAgain,
		"with CR":     bytes.ReplaceAll(bytes.ReplaceAll(written, []byte("\n"), []byte("\r")), []byte("乙\r"), []byte("乙\n")),
		"with blanks": bytes.Replace(written, []byte(exportedPaths), []byte(" "+exportedPaths+" "), 1),
	} {
		sheets, _, err := HoldingsFile{Name: "目录.csv", Content: content}.Read(t.Context(), nil, new(int64(1<<20)))
		if err != nil || len(sheets) != 1 || len(sheets[0].Files) != 2 {
			t.Fatalf("%s: %v, %v; want one sheet of two items", name, sheets, err)
		}
		for n, want := range exportedItems() {
			got, faults := sheets[0].Item(n)
			if files := sheets[0].Files[n]; len(faults) > 0 || !slices.Equal(got.Metadata, want.Metadata) || !slices.Equal(files, want.Files) {
				t.Errorf("%s: item %d = %q with %q, %v; want %+v", name, n, got.Metadata, files, faults, want)
			}
		}
	}
}

func TestExportedCatalogueKeepsItsSecrecyCheck(t *testing.T) {
	content := WriteExported([]Item{{Path: "1", Metadata: []intake.Element{{Name: "题名", Value: "方案"}, {Name: "密级", Value: "机密"}}}})
	sheets, _, err := HoldingsFile{Name: "目录.csv", Content: content}.Read(t.Context(), nil, new(int64(1<<20)))
	if err != nil {
		t.Fatal(err)
	}
	if declared, _ := sheets[0].Secrecy(0); !declared {
		t.Error("a row with a secrecy level is not kept out")
	}
}

func FuzzExportedCatalogue(f *testing.F) {
	f.Add(WriteExported(exportedItems()))
	f.Fuzz(func(t *testing.T, content []byte) {
		sheets, _, _ := HoldingsFile{Name: "目录.csv", Content: content}.Read(t.Context(), nil, new(int64(1<<20)))
		for _, s := range sheets {
			if s.Files != nil && len(s.Files) != len(s.Entries) {
				t.Fatalf("%d lists of files for %d entries", len(s.Files), len(s.Entries))
			}
			for n := range s.Files {
				s.Item(n)
				s.Secrecy(n)
			}
		}
	})
}
