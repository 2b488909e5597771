package recipient

import (
	"archive/zip"
	"bytes"
	"io"
	"strings"
	"testing"
	"time"

	"dengbei/registry/intake"
	"dengbei/registry/restored"
)

func TestZipUnpacksOnWindowsAndIsWholeOnlyAtItsEnd(t *testing.T) {
	var out bytes.Buffer
	r, paths := NewZip(&out, Records), []string{"data/A.txt", "data/a.txt", "data/CON", "data/卷:1/一.txt", "data/卷:1/二?.txt", "data/正文.txt"}
	for _, path := range paths {
		if err := take(r, one, path, path); err != nil {
			t.Fatal(err)
		}
	}
	open := func() (*zip.Reader, error) { return zip.NewReader(bytes.NewReader(out.Bytes()), int64(out.Len())) }
	if _, err := open(); err == nil {
		t.Error("it opens before its end")
	}
	if err := r.Finish(time.Now()); err != nil {
		t.Fatal(err)
	}
	z, err := open()
	if err != nil {
		t.Fatal(err)
	}
	mapping, err := z.Open(one + "/" + restored.MappingFile)
	if err != nil {
		t.Fatal(err)
	}
	renamed, err := restored.ParseMapping(mapping, len(paths))
	if err != nil || len(renamed) != 4 {
		t.Errorf("renamed are %v, %v; want all but the first and the last", renamed, err)
	}
	seen := map[string]bool{}
	for i, path := range paths {
		f := z.File[i]
		if intake.PathWarnings(f.Name) != nil || seen[strings.ToUpper(f.Name)] || f.NonUTF8 {
			t.Errorf("Windows cannot unpack %q", f.Name)
		}
		seen[strings.ToUpper(f.Name)] = true
		content, err := f.Open()
		if err != nil {
			t.Fatal(err)
		}
		if got, err := io.ReadAll(content); err != nil || string(got) != path {
			t.Errorf("%s has %q, %v; want %q", f.Name, got, err, path)
		}
	}
}
