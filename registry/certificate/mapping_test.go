package certificate_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dengbei/registry/certificate"
	"dengbei/registry/restored"
)

func problemsOf(r certificate.FileReport) string {
	var out []string
	for _, p := range r.Problems {
		out = append(out, p.Path+" "+string(p.Problem))
	}
	return strings.Join(out, "; ")
}

func TestVerifyFilesUnderSafeNames(t *testing.T) {
	safe := "data/" + restored.SafeNames("正文.txt")[0]
	line := safe + "\tdata/正文.txt\n"
	unmapped := "data/正文.txt missing; " + safe + " extra"
	for _, tt := range []struct{ name, mapping, content, want string }{
		{"listed", line, "a", ""},
		{"listed and changed", line, "b", safe + " changed"},
		{"not listed", "", "a", unmapped},
		{"listed twice", line + line, "a", unmapped + "; renamed.txt mapping"},
		{"passed off as another file", safe + "\tdata/100%25.txt\n", "ccc", unmapped + "; renamed.txt mapping"},
		{"beside a file that was never registered", line + "data/" + restored.SafeNames("x")[0] + "\tdata/x\n", "a", unmapped + "; renamed.txt mapping"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			dir, v := newBag(t)
			remove(t, filepath.Join(dir, "data/正文.txt"))
			write(t, filepath.Join(dir, safe), tt.content)
			write(t, filepath.Join(dir, restored.MappingFile), tt.mapping)
			r, err := certificate.VerifyFiles(t.Context(), v, dir)
			if got := problemsOf(r); err != nil || got != tt.want || r.Holds() && len(r.Renamed) != 1 {
				t.Errorf("VerifyFiles = %q, renamed %q, %v; want %q", got, r.Renamed, err, tt.want)
			}
		})
	}
}

func TestVerifySomeFiles(t *testing.T) {
	for _, tt := range []struct {
		name   string
		files  map[string]string
		want   string
		absent int64
	}{
		{"one file", map[string]string{"b/c.txt": "bb"}, "", 5},
		{"one is changed", map[string]string{"b/c.txt": "bb", "正文.txt": "b"}, "data/正文.txt changed", 4},
		{"one is extra", map[string]string{"b/c.txt": "bb", "x": ""}, "data/x extra", 5},
		{"no file proves nothing", nil, "data missing", 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			dir, v := newBag(t)
			remove(t, filepath.Join(dir, "data"))
			for name, content := range tt.files {
				write(t, filepath.Join(dir, "data", name), content)
			}
			r, err := certificate.VerifySomeFiles(t.Context(), v, dir)
			if got := problemsOf(r); err != nil || got != tt.want || r.Absent != tt.absent {
				t.Errorf("VerifySomeFiles = %q, %d absent, %v; want %q, %d", got, r.Absent, err, tt.want, tt.absent)
			}
			if err := os.MkdirAll(filepath.Join(dir, "data"), 0o755); err != nil {
				t.Fatal(err)
			}
			if r, err := certificate.VerifySomeFiles(t.Context(), v, dir); err != nil || r.Holds() != (tt.want == "") {
				t.Errorf("with a directory data: %q, %v", problemsOf(r), err)
			}
		})
	}
}
