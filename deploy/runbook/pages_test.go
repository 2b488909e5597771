package runbook

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// found returns the matches of a pattern in some files, of which there have to be some.
func found(t *testing.T, files, pattern string) (all [][]string) {
	t.Helper()
	names, _ := filepath.Glob(files) // a wrong pattern finds nothing
	for _, name := range names {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, regexp.MustCompile(pattern).FindAllStringSubmatch(string(text), -1)...)
	}
	if len(all) == 0 {
		t.Fatalf("%s has no %s", files, pattern)
	}
	return all
}

// They have keys and passwords in them.
func TestArchivesAreForRootAlone(t *testing.T) {
	for _, m := range found(t, "../../docs/operations/runbook/*.md", `.*\btar .*-cf.*`) {
		if !strings.Contains(m[0], "umask 077;") {
			t.Errorf("anybody can read what this writes: %s", m[0])
		}
	}
}

// The packages have pages where the tree has them.
func TestUnitsNamePagesThatAreInstalled(t *testing.T) {
	for _, m := range found(t, "../systemd/*.service", `Documentation=file:/usr/share/doc/dengbei/(.*)`) {
		if _, err := os.Stat(filepath.Join("..", "..", m[1])); err != nil {
			t.Errorf("%s: %v", m[0], err)
		}
	}
}
