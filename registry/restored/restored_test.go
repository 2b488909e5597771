package restored_test

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"testing"

	"dengbei/registry/intake"
	"dengbei/registry/restored"
)

// Verifiers derive the names again, so they can never change.
func TestSafeNames(t *testing.T) {
	for name, want := range map[string]string{
		"会议纪要10:30.txt": "会议纪要10_30~83267bfb.txt 83267bfbd9d92d892821375c1261b0ac.txt",
		"CON.tar.gz":    "CON_tar~1a89b2f5.gz 1a89b2f5b56211c94612147266166429.gz",
		"dot.":          "dot_~d65b1836 d65b18366d1a94896148d7b1f1909fa5",
	} {
		if got := strings.Join(restored.SafeNames(name), " "); got != want {
			t.Errorf("SafeNames(%q) = %s; want %s", name, got, want)
		}
	}
}

func TestParseMapping(t *testing.T) {
	line := "data/" + restored.SafeNames("a:b")[0] + "\tdata/a:b"
	for _, tt := range []struct {
		name, text string
		want       int // entries, or -1 for ErrMapping
	}{
		{"empty", "", 0},
		{"as written", line + "\n", 1},
		{"saved by Notepad", "\ufeff" + line + "\r\n \r\n", 1},
		{"without the last line feed", line, 1},
		{"two files swapped", "data/a\tdata/b\ndata/b\tdata/a\n", -1},
		{"the safe name of another file", strings.Replace(line, "a:b", "a?b", 1), -1},
		{"another directory", "../" + line, -1},
		{"blanks for the tab", strings.Replace(line, "\t", "    ", 1), -1},
		{"more entries than files", strings.Repeat(line+"\n", 3), -1},
		{"a line without end", strings.Repeat("a", 1<<20), -1},
	} {
		got, err := restored.ParseMapping(strings.NewReader(tt.text), 2)
		if errors.Is(err, restored.ErrMapping) != (tt.want < 0) || len(got) != max(tt.want, 0) {
			t.Errorf("%s: ParseMapping = %q, %v; want %d", tt.name, got, err, tt.want)
		}
	}
}

func FuzzMapping(f *testing.F) {
	for _, name := range []string{"a:b.txt", "%09\t\r\n", "nul", ".hidden", strings.Repeat("长", 85), "x. "} {
		f.Add(name)
	}
	f.Fuzz(func(t *testing.T, name string) {
		_, _ = restored.ParseMapping(strings.NewReader(name), 10) // must not panic
		if intake.CheckPath(name) != nil || strings.Contains(name, "/") {
			return
		}
		for _, safe := range restored.SafeNames(name) {
			if warnings := intake.PathWarnings(safe); warnings != nil || len(safe) > 143 { // the limit of eCryptfs, the lowest in use
				t.Errorf("safe name %q of %d bytes has the warnings %q", safe, len(safe), warnings)
			}
			want := []restored.Rename{{Path: "data/" + safe, Registered: "data/" + name}}
			if got, err := restored.ParseMapping(bytes.NewReader(restored.FormatMapping(want)), 1); err != nil || !slices.Equal(got, want) {
				t.Errorf("ParseMapping = %q, %v; want %q", got, err, want)
			}
		}
	})
}
