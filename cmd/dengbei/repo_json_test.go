//go:build linux

package main

import (
	"bytes"
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"

	"dengbei/cmd/dengbei/term"
)

func TestRepoJSONIsAsRestics(t *testing.T) {
	env := map[string]string{"RESTIC_REPOSITORY": filepath.Join(t.TempDir(), "r"), "RESTIC_PASSWORD": "secret", "RESTIC_CACHE_DIR": t.TempDir()}
	for _, tt := range []struct {
		line, types string
		status      int
	}{
		{"snapshots", "exit_error", 10},
		{"init", "initialized", 0},
		{"backup --quiet --stdin", "summary", 0},
		{"ls latest", "snapshot node", 0},
		{"ls --unknown", "exit_error", 2},
	} {
		var out bytes.Buffer
		c := &term.Console{In: strings.NewReader("data"), Out: &out, Err: &out, Env: func(name string) string { return env[name] }}
		status, types := run(t.Context(), strings.Fields("repo --json "+tt.line), c), []string{}
		for all := json.NewDecoder(strings.NewReader(out.String())); all.More(); {
			var m exitError
			if err := all.Decode(&m); err != nil || m.Code != status || status != 0 && m.Message == "" {
				t.Fatalf("%s: %v\n%s", tt.line, err, &out)
			}
			types = append(types, m.MessageType)
		}
		if status != tt.status || strings.Join(types, " ") != tt.types {
			t.Errorf("%s: status %d with %v, want %d with %s", tt.line, status, types, tt.status, tt.types)
		}
	}
}
