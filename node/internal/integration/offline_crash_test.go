package integration

import (
	"dengbei/node/internal/fixture"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// wrapXorriso puts a script before xorriso that runs it, and then some more shell code with the number of the call in $n. It returns a
// function that counts the calls.
func wrapXorriso(t *testing.T, after string) (calls func() int) {
	t.Helper()
	program, err := exec.LookPath("xorriso")
	if err != nil {
		t.Skipf("NOT CHECKED: %v", err)
	}

	dir := t.TempDir()
	log := filepath.Join(dir, "calls")
	script := fmt.Sprintf("#!/bin/sh\nulimit -c 0\necho >>'%s'\nn=$(wc -l <'%[1]s')\n'%s' \"$@\" || exit\n%s\n", log, program, after)
	must(t, os.WriteFile(filepath.Join(dir, "xorriso"), []byte(script), 0o700))
	t.Setenv("PATH", dir+string(os.PathListSeparator)+os.Getenv("PATH"))
	return func() int {
		text, err := os.ReadFile(log)
		must(t, err)
		return len(text)
	}
}

func TestDiscImageIsRetriedOnlyAfterACrash(t *testing.T) {
	fixture.Slow(t)
	const caught = `{ echo 'UNIX-SIGNAL:  SIGSEGV  errno= 0'; exit 1; }`
	for name, c := range map[string]struct {
		after   string
		calls   int
		failure string
	}{
		"writing crashes once":    {"[ $n != 1 ] || " + caught, 3, ""},
		"extracting crashes once": {`[ $n != 2 ] || { for d in */; do touch "$d/partial"; done; kill -SEGV $$; }`, 3, ""},
		"it always crashes":       {caught, 3, "it crashed: exit status 1"},
		"it refuses":              {"echo 'FAILURE : no space'; exit 5", 1, "FAILURE : no space"},
	} {
		t.Run(name, func(t *testing.T) {
			calls := wrapXorriso(t, c.after)
			v := newVault(t)
			v.RegisteredRecords(t, "one")
			v.ListItems(t)
			v.Certify(t)
			req := v.request("a")
			req.Medium, req.Place = "bd25", "三号库房"

			run := v.await(v.Write(v.ctx, req))
			if written := len(run.GetMedia()) == 1; written != (c.failure == "") || !strings.Contains(run.String(), c.failure) || calls() != c.calls {
				t.Errorf("%v after %d calls; want the failure %q after %d", run, calls(), c.failure, c.calls)
			}
		})
	}
}
