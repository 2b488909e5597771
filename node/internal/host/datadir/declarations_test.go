package datadir

import (
	"encoding/json"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"dengbei/node/logbook"
	"dengbei/node/status/message"
)

var update = flag.Bool("update", false, "rewrite the files that are generated from the declarations")

func TestStoresKeepTheRulesOfTheirKinds(t *testing.T) {
	recoveries := map[Kind][]Recovery{
		Key:      {Replaced, FromShares, FromNetwork},
		Registry: {FromNetwork},
		Records:  {FromNetwork},
		Costly:   {FromNetwork},
		Decision: {FromProfile, Proposed},
		Local:    {Gone},
		Progress: {MadeAgain},
		Cache:    {MadeAgain},
	}
	names := map[string]bool{}
	for _, d := range Declarations() {
		if d.Name == "" || names[d.Name] || d.Damage.Effect == "" || d.Merger == "" || d.Purge == "" {
			t.Errorf("%s needs a name of its own, and what damage, a merger and a purge do", d.Store)
		}
		names[d.Name] = true

		if !slices.Contains(recoveries[d.Kind], d.Recovery) {
			t.Errorf("%s is of kind %q, so a recovery cannot have it %q", d.Store, d.Kind, d.Recovery)
		}
		if d.Kind == Local && d.Gone == "" || d.Kind.Disposable() && d.Gone != "" {
			t.Errorf("%s is of kind %q, and a recovery reports %q as gone", d.Store, d.Kind, d.Gone)
		}
		if holds := d.Purge != NoContent; holds != (d.Holds != "") || holds != (d.Disposal != "") {
			t.Errorf("%s must have no content, or else say what it holds and what a disposal does", d.Store)
		}
		if readable := d.Holds == Files || d.Holds == Words; readable && (d.Purge == Stays || d.Disposal == Stays) {
			t.Errorf("%s would keep the %s of a deleted item", d.Store, d.Holds)
		}
		if d.Purge == Removed && (!d.Kind.Disposable() || d.Files != nil) {
			t.Errorf("a purge would delete %s, which is not one cache", d.Store)
		}
	}
}

func TestNoStoreHidesAnother(t *testing.T) {
	for _, d := range Declarations() {
		for _, pattern := range d.Patterns() {
			file := strings.ReplaceAll(pattern, "*", "x")
			if strings.HasSuffix(file, "/") {
				file += "y/z"
			}
			if got, _ := DeclarationOf(file); got.Store != d.Store {
				t.Errorf("%s belongs to %q; want %q", file, got.Store, d.Store)
			}
		}
	}

	for _, file := range []string{"notes.json", "full-text/pause.json", "orders/wish.json", "keys/other.key", "state", "x/raft/raft.db"} {
		if d, ok := DeclarationOf(file); ok {
			t.Errorf("%s belongs to %q; want no store", file, d.Store)
		}
	}
}

func TestWhatIsGoneHasALabel(t *testing.T) {
	for _, gone := range GoneAfterRecovery() {
		if code := message.Code("gone." + gone); code.Label("en") == gone || code.Label("zh-CN") == gone {
			t.Errorf("the message catalogue lacks %s", code)
		}
	}
}

func TestTornEndOfAnAuditLogHasAStore(t *testing.T) {
	root := t.TempDir()
	dir := filepath.Join(root, string(AuditLogs), "330000-1")
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "0000000000000001.jsonl"), []byte(`{"n":1,`), 0o600); err != nil {
		t.Fatal(err)
	}

	book, err := logbook.Open(dir, "330000-1")
	if err != nil {
		t.Fatal(err)
	}
	defer book.Close()
	files, err := fs.Glob(os.DirFS(root), "*/*/*")
	if err != nil || book.Cut() == 0 {
		t.Fatalf("%d bytes are put aside, %v; want the torn entry", book.Cut(), err)
	}

	for _, file := range files {
		if _, ok := DeclarationOf(file); !ok {
			t.Errorf("%s belongs to no store", file)
		}
	}
}

// page returns the manual's page, with a table in the place of each {{kind}}.
func page(t *testing.T) string {
	frame, err := os.ReadFile("testdata/page.md")
	if err != nil {
		t.Fatal(err)
	}

	text := string(frame)
	for _, d := range Declarations() {
		place := "{{" + string(d.Kind) + "}}"
		if !strings.Contains(text, place) {
			t.Fatalf("the page has no place for the kind %q", d.Kind)
		}
		if strings.Contains(text, "\n\n"+place) {
			text = strings.Replace(text, place, "| Files | Store | Damage | Recovery | Merger | Holds | Purge | Disposal |\n|---|---|---|---|---|---|---|---|\n"+place, 1)
		}

		files := "`" + strings.Join(d.Patterns(), "`, `") + "`"
		row := fmt.Sprintf("| %s | %s | %s | %s | %s | %s | %s | %s |\n", files, d.Name, d.Damage.Effect, d.Recovery, d.Merger, d.Holds, d.Purge, d.Disposal)
		text = strings.Replace(text, place, row+place, 1)
	}

	emptySection := regexp.MustCompile(`## .*\n\n(.+\n)+\n\{\{\w+\}\}\n\n`)
	return regexp.MustCompile(`\{\{\w+\}\}\n`).ReplaceAllString(emptySection.ReplaceAllString(text, ""), "")
}

// forEndToEnd returns the declarations for deploy/e2e, which cannot import an internal package.
func forEndToEnd(t *testing.T) string {
	type store struct {
		Store      Store      `json:"store"`
		Kind       Kind       `json:"kind"`
		Files      string     `json:"files"`
		Unreported Unreported `json:"unreported,omitempty"`
		Fixed      bool       `json:"fixed,omitempty"`
		InPlace    bool       `json:"in_place,omitempty"`
		Alias      string     `json:"alias,omitempty"`
	}

	var lines []string
	for _, d := range Declarations() {
		line, err := json.Marshal(store{d.Store, d.Kind, d.Regexp(), d.Damage.Unreported, d.Damage.Fixed, d.Damage.InPlace, d.Damage.Alias})
		if err != nil {
			t.Fatal(err)
		}
		lines = append(lines, string(line))
	}
	return "[\n" + strings.Join(lines, ",\n") + "\n]\n"
}

func TestGeneratedFilesAreCurrent(t *testing.T) {
	for file, want := range map[string]string{"docs/reference/data-directory.md": page(t), "deploy/e2e/network/stores.json": forEndToEnd(t)} {
		path := "../../../../" + file
		if *update {
			if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if got, err := os.ReadFile(path); err != nil || string(got) != want {
			t.Errorf("%s is not current (%v): run go test ./node/internal/host/datadir -update", file, err)
		}
	}
}
