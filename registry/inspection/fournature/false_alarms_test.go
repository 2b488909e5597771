package fournature

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"strings"
	"testing"

	"dengbei/registry/internal/corpus"
)

func TestFalseAlarmsOnOrdinaryDocuments(t *testing.T) {
	list, err := os.ReadFile("testdata/ordinary.txt")
	if err != nil {
		t.Fatal(err)
	}
	documents, files := strings.Split(strings.TrimSpace(string(list)), "\n")[1:], map[string][]byte{}
	for n, text := range documents {
		for ext, content := range inEachFormat(t, text) {
			files[fmt.Sprintf("%d.%s", n, ext)] = content
		}
	}
	held := map[string][]string{}
	for name, result := range marked(t, files) {
		var n int
		if _, err := fmt.Sscanf(name, "%d.", &n); err != nil || result == Fail {
			t.Errorf("%s is refused: %v", name, err)
		}
		held[documents[n]] = append(held[documents[n]], path.Ext(name))
	}
	for text, formats := range held {
		t.Log(text, formats)
	}
	if t.Logf("%d of %d wait for an officer", len(held), len(documents)); len(held) > 2 || len(documents) != 100 {
		t.Error("want at most 2 of 100")
	}
}

func TestFalseAlarmsOnPublicFiles(t *testing.T) {
	if corpus.Dir() == "" {
		t.Skip("DENGBEI_CORPUS is not set")
	}
	files, dir := map[string][]byte{}, os.DirFS(corpus.Dir())
	err := fs.WalkDir(dir, ".", func(name string, e fs.DirEntry, err error) error {
		if err == nil && e.Type().IsRegular() {
			files[fmt.Sprint(len(files), path.Ext(name))], err = fs.ReadFile(dir, name)
		}
		return err
	})
	if found := marked(t, files); err != nil || len(found) > 0 {
		t.Errorf("marks = %v, %v; want none", found, err)
	}
	t.Log(len(files), "files")
}
