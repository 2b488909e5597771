package agent

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore/chunktest"
)

func TestExport(t *testing.T) {
	elsewhere := t.TempDir()
	source, fresh := filepath.Join(elsewhere, "source"), filepath.Join(elsewhere, "fresh.bak")
	put(t, source, "rows")
	for _, tt := range []struct {
		name       string
		give       Export
		file, want string // content of the file, or without one the error
	}{
		{"no shell reads the arguments", Export{Command: []string{"echo", "$HOME; *"}, Stdout: "out"}, "out", "$HOME; *\n"},
		{"into the folder", Export{Command: []string{"cp", source, "{dir}/copy"}}, "copy", "rows"},
		{"into the working directory", Export{Command: []string{"cp", source, "copy"}}, "copy", "rows"},
		{"with its environment", Export{Command: []string{"printenv", "DM_HOME"}, Env: map[string]string{"DM_HOME": "/opt/dm"}, Stdout: "out"}, "out", "/opt/dm\n"},
		{"written by a server", Export{Command: []string{"cp", source, fresh}, Collect: []string{fresh}}, "fresh.bak", "rows"},
		{"left by an earlier run", Export{Command: []string{"true"}, Collect: []string{source}}, "", "has not written it"},
		{"nothing", Export{Command: []string{"true"}, Stdout: "out"}, "", "exported nothing"},
		{"a failure after some output", Export{Command: []string{"cat", source, "absent"}, Stdout: "out"}, "", "absent"},
		{"a failure within a pipe", Export{Command: []string{"sh", "-c", "(echo -- MySQL dump; false) | gzip"}, Stdout: "out"}, "", "stops half-way"},
		{"too slow", Export{Command: []string{"sleep", "600"}, Timeout: time.Millisecond}, "", "longer than its timeout"},
	} {
		dir := t.TempDir()
		err := (&Job{Export: &tt.give}).Dump(t.Context(), dir, time.Now())
		if tt.file == "" {
			if err == nil || !strings.Contains(err.Error(), tt.want) {
				t.Errorf("%s: %v; want %q", tt.name, err, tt.want)
			}
		} else if got, _ := os.ReadFile(filepath.Join(dir, tt.file)); err != nil || string(got) != tt.want {
			t.Errorf("%s: %q, %v; want %q", tt.name, got, err, tt.want)
		}
	}
}

// The examples of the manual load, and dumps are versions of a series while watched folders are not.
func TestExportExamples(t *testing.T) {
	page, err := os.ReadFile("../../../docs/reference/rules/exports.md")
	chunktest.Must(t, err)
	text := "node: 192.0.2.1:7400\ncredential: unit\nstate: state\njobs:\n  - {name: 公文, folder: outgoing}\n"
	for _, block := range strings.Split(string(page), "```yaml\n")[1:] {
		job, _, _ := strings.Cut(block, "```")
		text += job
	}
	c, err := parse([]byte(text))
	chunktest.Must(t, err)
	if len(c.Jobs) < 6 || c.Jobs[0].series() != "" || c.Jobs[1].series() != c.Jobs[1].Name {
		t.Errorf("jobs = %+v", c.Jobs)
	}
	for more, want := range map[string]string{
		"{name: x, folder: f, series: " + c.Jobs[1].Name + "}":            "is that of job",
		"{name: x, folder: f, series: a/b}":                               `series "a/b"`,
		"{name: x, every: 1h, export: {stdout: out}}":                     "command is missing",
		"{name: x, every: 1h, export: {command: [a], stdout: ../out}}":    `stdout "../out"`,
		"{name: x, every: 1h, export: {command: [a], collect: [a/x, x]}}": "different names",
	} {
		if _, err := parse([]byte(text + "  - " + more + "\n")); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v; want %q", more, err, want)
		}
	}
}
