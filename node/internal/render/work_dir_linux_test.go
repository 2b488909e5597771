package render

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestOfficeFilesAreConvertedInTheWorkDirectory(t *testing.T) {
	dir := t.TempDir()
	work, program, arguments := filepath.Join(dir, "viewing"), filepath.Join(dir, "soffice"), filepath.Join(dir, "arguments")
	crashed := filepath.Join(work, "crashed")
	if err := os.MkdirAll(crashed, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(program, []byte("#!/bin/sh\necho \"$TMPDIR\" \"$@\" >"+arguments+"\n"), 0o700); err != nil {
		t.Fatal(err)
	}

	r := open(t, Config{LibreOffice: program, WorkDir: work})
	pageOf(t, r, "a.docx", docxFile(t, "", "<w:p><w:r><w:t>工资</w:t></w:r></w:p>"), View{Page: 1})

	called, err := os.ReadFile(arguments)
	words := strings.Fields(string(called))
	if err != nil || !strings.HasPrefix(words[0], work+"/") || !strings.HasPrefix(words[len(words)-1], work+"/") {
		t.Errorf("the program has got %q, %v; want its folder and the file in %s", called, err, work)
	}
	if left, err := os.ReadDir(work); len(left) > 0 || err != nil {
		t.Errorf("afterwards the folder has %v, %v", left, err)
	}
}
