package programs

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"dengbei/node/config"
)

func TestFind(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("PATH", dir)
	write := func(name, text string) error { return os.WriteFile(filepath.Join(dir, name), []byte(text), 0o700) }
	for _, tt := range []struct{ viewer, languages, tesseract, office string }{
		{"", "eng chi_sim", filepath.Join(dir, "tesseract"), "libreoffice"},
		{"", "eng chi_sim_vert", "", "libreoffice"},
		{`tesseract: off, libreoffice: ""`, "chi_sim", "", ""},
		{"tesseract: /opt/ocr, libreoffice: off", "chi_sim", "/opt/ocr", ""},
	} {
		unwritten := errors.Join(write("libreoffice", ""), write("tesseract", "#!/bin/sh\necho "+tt.languages),
			write("node.yaml", "data_dir: d\ncentre: '330102'\nviewer: {"+tt.viewer+"}"))
		c, err := config.Load(filepath.Join(dir, "node.yaml"))
		if err := errors.Join(unwritten, err); err != nil {
			t.Fatal(err)
		}
		if c = Find(t.Context(), c); c.Viewer.Tesseract != tt.tesseract || c.Viewer.LibreOffice != tt.office || c.Conversion.LibreOffice != "libreoffice" {
			t.Errorf("%+v: found %+v and %s", tt, c.Viewer, c.Conversion.LibreOffice)
		}
	}
}

func TestFindPrefersPPOCR(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("PATH", dir)
	better, file := filepath.Join(dir, PPOCR), filepath.Join(dir, "node.yaml")
	for viewer, want := range map[string]string{"": better, "tesseract: tesseract": better, "tesseract: /opt/ocr": "/opt/ocr", "tesseract: off": ""} {
		unwritten := errors.Join(os.WriteFile(better, nil, 0o700), os.WriteFile(file, []byte("data_dir: d\ncentre: '330102'\nviewer: {"+viewer+"}"), 0o600))
		c, err := config.Load(file)
		if err := errors.Join(unwritten, err); err != nil {
			t.Fatal(err)
		}
		if c = Find(t.Context(), c); c.Viewer.Tesseract != want || slices.Contains(InUse(c), PPOCR) != (want == better) {
			t.Errorf("with %q it finds %q, and uses %v; want %q", viewer, c.Viewer.Tesseract, InUse(c), want)
		}
	}
}
