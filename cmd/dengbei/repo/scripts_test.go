package repo

import (
	"strings"
	"testing"

	"dengbei/chunkstore/chunktest"
)

// A cron job mails whatever is printed.
func TestQuiet(t *testing.T) {
	o := newOffice(t)
	o.write("in/a", "a")
	for _, line := range []string{"backup in", "backup in", "tag --add x", "check", "unlock", "forget --keep-last 1 --prune", "prune", "repair index", "repair snapshots"} {
		if out := o.run(0, line+" --quiet"); out != "" {
			t.Errorf("%s --quiet prints %q", line, out)
		}
	}
	for line, want := range map[string]string{"ls latest": "/in\n/in/a\n", "find a": "/in/a\n"} {
		if out := o.run(0, line+" --quiet"); out != want {
			t.Errorf("%s --quiet prints %q, want %q", line, out, want)
		}
	}
	o.run(exitIncomplete, "backup --quiet in absent", "absent")
}

func TestPasswordFromPipe(t *testing.T) {
	o := newOffice(t)
	o.env = nil
	for _, tt := range []struct {
		line, input string
		status      int
	}{
		{"snapshots", chunktest.Password + "\n", 0},
		{"snapshots", chunktest.Password + "\r\n", 0},
		{"snapshots", "wrong", exitPassword},
		{"snapshots", "", 2},
		{"backup --stdin", chunktest.Password + "\ndata", 2},
		{"init -r other", "\r\n", 2},
	} {
		cmd := o.command(strings.Fields(tt.line)...)
		cmd.Stdin = strings.NewReader(tt.input)
		if out, err := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() != tt.status {
			t.Errorf("%s with %q: %v, want status %d\n%s", tt.line, tt.input, err, tt.status, out)
		}
	}
}
