package archtest

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// docs/reference/go-packages.md lists each public package, and no other.
func TestEveryPublicPackageIsDescribed(t *testing.T) {
	page, err := os.ReadFile(filepath.Join(root(t), "docs", "reference", "go-packages.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "\n## Public packages\n")
	section, _, _ = strings.Cut(section, "\n## ")
	rows := map[string]bool{}
	for _, row := range regexp.MustCompile(`(?m)^\|.*`).FindAllString(section, -1) {
		for _, m := range regexp.MustCompile("`([^`]+)`").FindAllStringSubmatch(row, -1) {
			rows[m[1]] = true
		}
	}
	for _, p := range packages(t) {
		if len(p.GoFiles) == 0 || slices.Contains(strings.Split(p.name(), "/"), "internal") {
			continue
		}
		if !rows[p.name()] {
			t.Errorf("package %s is not under Public packages in docs/reference/go-packages.md: add it, or move it under internal", p.name())
		}
		delete(rows, p.name())
	}
	for name := range rows {
		t.Errorf("docs/reference/go-packages.md describes %s, which is no public package", name)
	}
}

// The table of groups in docs/architecture.md has the order that is enforced, from the top down.
func TestGroupsAreDescribedInOrder(t *testing.T) {
	page, err := os.ReadFile(filepath.Join(root(t), "docs", "architecture.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "\n| group |")
	section, _, _ = strings.Cut(section, "\n\n")

	var got, want []string
	for _, m := range regexp.MustCompile("(?m)^\\| `([^`]+)` \\|").FindAllStringSubmatch(section, -1) {
		got = append(got, m[1])
	}
	for _, g := range slices.Backward(nodeGroups()) {
		want = append(want, g.folder)
	}
	if !slices.Equal(got, want) {
		t.Errorf("docs/architecture.md has the groups %q; want %q", got, want)
	}
}

// Whoever lists node or registry sees what the architecture page describes, and can take it in at a glance.
func TestFoldersAreFewAndDescribed(t *testing.T) {
	const mostFolders = 15
	page, err := os.ReadFile(filepath.Join(root(t), "docs", "architecture.md"))
	if err != nil {
		t.Fatal(err)
	}

	for _, tree := range []string{"node", "registry"} {
		var folders []string
		for _, file := range files(t) {
			if parts := strings.Split(file, "/"); len(parts) > 2 && parts[0] == tree && !slices.Contains(folders, parts[1]) {
				folders = append(folders, parts[1])
			}
		}
		if len(folders) > mostFolders {
			t.Errorf("%s has %d folders; at most %d: put a new package into a group", tree, len(folders), mostFolders)
		}

		_, table, _ := strings.Cut(string(page), "\n| in `"+tree+"` |")
		table, _, _ = strings.Cut(table, "\n\n")
		for _, folder := range folders {
			if !strings.Contains(table, "`"+folder+"`") {
				t.Errorf("docs/architecture.md does not describe %s/%s", tree, folder)
			}
		}
	}
}
