package main

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/console"
)

func newRoot() *cobra.Command { return rootCommand(&cli.App{Console: &term.Console{}}) }

func TestEveryCommandHasAnExampleThatParses(t *testing.T) {
	for line := range strings.Lines(examples) {
		cmd, rest, err := newRoot().Find(strings.Fields(line))
		if err := errors.Join(err, cmd.ParseFlags(rest), cmd.ValidateArgs(cmd.Flags().Args())); err != nil {
			t.Errorf("%s: %v", line, err)
		}
	}
	dir, out := t.TempDir(), &strings.Builder{}
	for _, args := range [][]string{{"man", dir}, {"alarm", "--help"}} {
		if code := run(t.Context(), args, &term.Console{Out: out, Err: out}); code != 0 {
			t.Fatal(out)
		}
	}
	if !strings.Contains(out.String(), "Examples:\n  dengbei alarm list\n  dengbei alarm acknowledge") {
		t.Errorf("help has no examples:\n%s", out)
	}
	for all := newRoot().Commands(); len(all) > 0; all = append(all[1:], all[0].Commands()...) {
		page, err := os.ReadFile(filepath.Join(dir, strings.ReplaceAll(all[0].CommandPath(), " ", "-")+".1"))
		if err != nil || !strings.Contains(string(page), ".SH EXAMPLE") {
			t.Errorf("%s has no manual page with an example: %v", all[0].CommandPath(), err)
		}
	}
}

func TestCommandsThatPagesAndAlarmsNameExist(t *testing.T) {
	named := regexp.MustCompile(`(?:dengbei |"bottom" (?:\(printf? )?")([a-z][a-z -]*)`)
	files, err := filepath.Glob("../../node/console/pages/*.html")
	if err != nil || len(files) == 0 {
		t.Fatal(files, err)
	}
	root := newRoot()
	for _, file := range append(files, "../../node/status/alarm/locale/zh-CN.json") {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range named.FindAllStringSubmatch(string(text), -1) {
			cmd, rest, err := root.Find(strings.Fields(m[1]))
			if err := errors.Join(err, cmd.ParseFlags(append(rest, "1"))); err != nil || cmd.HasSubCommands() {
				t.Errorf("%s: dengbei %s: %v", file, m[1], err)
			}
		}
	}
}

func TestEveryCommandHasAPageOrAReason(t *testing.T) {
	page, err := os.ReadFile("../../docs/reference/console.md")
	if err != nil {
		t.Fatal(err)
	}
	listed, code := map[string]int{}, regexp.MustCompile("`([^`]+)`")
	for line := range strings.Lines(string(page)) {
		cells := strings.Split(line, "|")
		switch len(cells) {
		case 5: // page, path, commands
			path := strings.Trim(cells[2], " `")
			if strings.HasPrefix(path, "/") && !slices.ContainsFunc(console.Pages(), func(p console.Page) bool { return p.Pattern == "GET "+path }) {
				t.Errorf("the console has no page %s", path)
			}
			cells = cells[2:]
			fallthrough
		case 4: // commands, reason
			for _, m := range code.FindAllStringSubmatch(cells[1], -1) {
				listed["dengbei "+m[1]]++
			}
		}
	}
	unused := maps.Clone(listed)
	for all := newRoot().Commands(); len(all) > 0; all = append(all[1:], all[0].Commands()...) {
		delete(unused, all[0].CommandPath())
		rows := 0
		for c := all[0]; c != nil; c = c.Parent() {
			rows += listed[c.CommandPath()]
		}
		if rows != 1 && !all[0].HasSubCommands() && !all[0].Hidden {
			t.Errorf("%s is in %d rows of docs/reference/console.md; want one", all[0].CommandPath(), rows)
		}
	}
	for name := range unused {
		t.Errorf("docs/reference/console.md lists %s, which is no command", name)
	}
}
