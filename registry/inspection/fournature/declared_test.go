package fournature

import (
	"testing"

	"dengbei/registry/internal/corpus"
)

func TestDeclaredFormats(t *testing.T) {
	for file, rows := range map[string]map[string]Result{
		"pdfa-1b.pdf": {"PDF": Pass, "PDF1.4": Pass, "pdf/a-1b格式": Pass, "application/pdf": Pass, "PRONOM fmt/354": Pass,
			"PDF fmt/18": Warn, "版式文件": Warn, "OFD": Fail, "image/jpeg": Fail, "fmt/43": Fail, "x-fmt/354": Fail},
		"印章已损.ofd":   {"OFD": Pass, ".ofd": Pass, "PDF": Fail},
		"word97.doc": {"DOC": Pass, "DOCX": Fail, "WPS": Warn},
		"image.png":  {"PNG": Pass, "Portable Network Graphics": Pass, "JPG、PNG": Pass, "TIFF": Fail},
	} {
		f := &inspect(t, pack(t, map[string][]byte{file: corpus.File(t, file)})).Files[0]
		for declared, want := range rows {
			if got := agrees(declared, f); got != want {
				t.Errorf("%q of %s (%s, %s): %s; want %s", declared, file, f.ID, f.MIME, got, want)
			}
		}
	}
	if got := agrees("PDF", &FileFormat{}); got != Warn {
		t.Errorf("of what was not recognised: %s", got)
	}
}
