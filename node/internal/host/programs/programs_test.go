package programs

import (
	"errors"
	"os"
	"path/filepath"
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
