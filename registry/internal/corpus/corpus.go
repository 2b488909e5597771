// Package corpus gives tests their sample documents. It generates them, unless DENGBEI_CORPUS names a directory of public test files:
// then the same tests run on files that other programs wrote. That directory has the paths in samples, from the Open Preservation
// Foundation's format corpus and ofdrw's test resources, and the Library of Congress BagIt conformance suite in bagit/.
package corpus

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// Dir returns the directory of public test files, or "" if there is none.
func Dir() string { return os.Getenv("DENGBEI_CORPUS") }

// sample is one kind of document.
type sample struct {
	public   string // path below Dir
	generate func() ([]byte, error)
}

var samples = map[string]sample{
	"pdfa-1b.pdf":       {"records/pdf/text_only_pdfa1b.pdf", archivalPDF},
	"no-header.pdf":     {"damaged/T01_006_header-invalid-syntax-no-pdf.pdf", damagedPDF(`%PDF`, "%")},
	"no-xref.pdf":       {"damaged/T03_001_no-cross-reference-table.pdf", damagedPDF(`(?s)\nxref.*\ntrailer`, "\ntrailer")},
	"eof-not-alone.pdf": {"damaged/T04_001_EOF-not-standalone.pdf", damagedPDF(`\n%%EOF`, "%%EOF")},
	"image.png":         {"records/images/lorem-ipsum.im.png", pngImage},
	"text.odt":          {"records/office/lorem-ipsum.oo3.2.odt", odt},
	"word97.doc":        {"records/office/lorem-ipsum.doc", word97},
	"印章已损.ofd":          {"records/ofd/发票示例.ofd", alteredOFD},
}

// Names returns the names that [File] knows.
func Names() []string { return slices.Sorted(maps.Keys(samples)) }

// File returns the content of a sample. A corpus that lacks the file fails the test.
func File(t testing.TB, name string) []byte {
	t.Helper()
	s, ok := samples[name]
	if !ok {
		t.Fatalf("no sample %q among %q", name, Names())
	}
	read := s.generate
	if Dir() != "" {
		read = func() ([]byte, error) { return os.ReadFile(filepath.Join(Dir(), s.public)) }
	}
	b, err := read()
	if err != nil {
		t.Fatalf("sample %s: %v", name, err)
	}
	return b
}
