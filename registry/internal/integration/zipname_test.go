package integration

import (
	"bytes"
	"strings"
	"testing"

	"dengbei/registry/intake"
	"dengbei/registry/restored"
)

func TestZipNamesAreSafeOnWindows(t *testing.T) {
	var names intake.ZipNames
	seen := map[string]bool{}
	place := func(wanted string, kept bool) {
		t.Helper()
		got := names.File(wanted)
		if (got == wanted) != kept || seen[strings.ToUpper(got)] || intake.CheckPath(got) != nil || intake.PathWarnings(got) != nil {
			t.Errorf("File(%q) = %q; want a new and safe name, kept: %t", wanted, got, kept)
		}
		seen[strings.ToUpper(got)] = true
	}

	for _, name := range []string{"A.txt", "卷/正文.pdf", "d/1", "d/2"} {
		place(name, true)
	}
	for _, name := range []string{"a.txt", "con.txt", "aux/1", "10:30", "end.", `a\b`, "../x", "/x", "D/3", "d", "A.txt/x", "\xff", strings.Repeat("n", 300)} {
		place(name, false)
	}
	if list, err := restored.ParseMapping(bytes.NewReader(restored.FormatMapping(names.Renamed())), 100); err != nil || len(list) != 13 {
		t.Errorf("the mapping has %d lines, %v; want 13 that a verifier accepts", len(list), err)
	}

	for range 4 {
		place("A.txt", false)
	}
}

func TestAwkwardZipNamesCanBeKept(t *testing.T) {
	names := intake.ZipNames{KeepAwkward: true}
	for _, name := range []string{"A.txt", "a.txt", "con.txt", "aux/1", "10:30", "d/a:b", "end.", "通\u200b知", "\xcd\xa8\xff"} {
		if got := names.File(name); got != name {
			t.Errorf("File(%q) = %q; want it kept", name, got)
		}
	}

	for _, name := range []string{`..\x`, "../x", "d/.. /x", "d/.\x01./x", "/x", "C:/x", "c:x", "A.txt"} {
		if got := names.File(name); got == name || intake.CheckPath(got) != nil || intake.PathWarnings(got) != nil {
			t.Errorf("File(%q) = %q; want a safe name", name, got)
		}
	}
}

func TestKeptZipNamesDoNotCollideOnWindows(t *testing.T) {
	names := intake.ZipNames{KeepAwkward: true, Distinct: true}
	for _, name := range []string{"A.txt", "con.txt", "10:30", "end", "D/1"} {
		if got := names.File(name); got != name {
			t.Errorf("File(%q) = %q; want it kept", name, got)
		}
	}

	for _, name := range []string{"a.txt", "10_30", "10?30", "end.", "end ", "d/1"} {
		if got := names.File(name); !strings.Contains(got, "~") {
			t.Errorf("File(%q) = %q; want a safe name", name, got)
		}
	}
}
