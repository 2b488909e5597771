package intake

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestLongNamesAreStoredShort(t *testing.T) {
	folder, name := strings.Repeat("长", 86), strings.Repeat("名", 251)+".pdf"
	long, alike := folder+"/"+name, folder+"/"+strings.Replace(name, "名.", "字.", 1)
	if CheckPath(long) != nil || CheckPath("名"+name) == nil {
		t.Fatal("the limit is not 255 characters")
	}
	q, files := openQuarantine(t, t.TempDir()), map[string]string{long: "one", alike: "two", "a.txt": "three"}
	sub := submission("x", files)
	id := receive(t, q, sub, files)
	must(t, q.Verify(t.Context(), id))
	f, err := q.Open(id, 0, long)
	must(t, err)
	defer f.Close()
	if b, _ := io.ReadAll(f); string(b) != "one" {
		t.Errorf("content = %q", b)
	}
	dir := q.RecordDir(id, 0)
	digests, err := WriteBag(dir, &sub.Records[0], bagFor(id))
	must(t, err)
	if sum, _ := PackageDigests(sub.Records[0].Files); sum != digests.ManifestSHA256 {
		t.Error("the digest on paper is not the certified one")
	}
	if manifestLines(t, filepath.Join(dir, BagManifestSHA256))["data/"+StoredPath(long)] == "" || !strings.HasSuffix(StoredPath(long), ".pdf") {
		t.Errorf("%s is not in the manifest", StoredPath(long))
	}
	names, err := os.ReadFile(filepath.Join(dir, BagNames))
	must(t, err)
	if got := ParseNames(names); !slices.Equal(got, []string{long, alike}) {
		t.Errorf("names = %q", got)
	}
	if got := ParseNames([]byte(strings.Replace(string(names), "名.pdf", "别.pdf", 1))); !slices.Equal(got, []string{alike}) {
		t.Errorf("names after a change = %q", got)
	}
	files[StoredPath(long)] = "four"
	if _, err := ID(submission("x", files)); !errors.Is(err, ErrRule) {
		t.Errorf("a file with another's short name: %v", err)
	}
}
