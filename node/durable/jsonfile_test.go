package durable_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"dengbei/node/durable"
)

type counter struct {
	N int `json:"n"`
}

func TestJSONFileSave(t *testing.T) {
	for _, tt := range []struct {
		name string
		file durable.JSONFile[counter]
		want string
		err  error
	}{
		{"one line", durable.JSONFile[counter]{Path: "f"}, `{"n":7}`, nil},
		{"indented, with a newline", durable.JSONFile[counter]{Path: "f", Indent: " ", Newline: true}, "{\n \"n\": 7\n}\n", nil},
		{"in new directories", durable.JSONFile[counter]{Path: "a/b/f", MakeDir: true}, `{"n":7}`, nil},
		{"in a missing directory", durable.JSONFile[counter]{Path: "a/f"}, "", fs.ErrNotExist},
		{"at the limit", durable.JSONFile[counter]{Path: "f", MaxBytes: 7}, `{"n":7}`, nil},
		{"over the limit", durable.JSONFile[counter]{Path: "f", MaxBytes: 6}, "", durable.ErrTooLarge},
	} {
		t.Run(tt.name, func(t *testing.T) {
			f := tt.file
			f.Path = filepath.Join(t.TempDir(), f.Path)
			if err := f.Save(counter{7}); !errors.Is(err, tt.err) {
				t.Fatalf("Save = %v; want %v", err, tt.err)
			}
			if got, _ := os.ReadFile(f.Path); string(got) != tt.want {
				t.Errorf("the file has %q; want %q", got, tt.want)
			}
			want := counter{7}
			if tt.err != nil {
				want = counter{1} // a missing file leaves the default
			}
			got := counter{1}
			if found, err := f.Load(&got); err != nil || found != (tt.err == nil) || got != want {
				t.Errorf("Load = %v, %v, %v; want %v", got, found, err, want)
			}
		})
	}
}

func TestJSONFileTellsDamageFromReadErrors(t *testing.T) {
	f := durable.JSONFile[counter]{Path: filepath.Join(t.TempDir(), "f")}
	for _, text := range []string{"", `{"n":`, "\x00\x00\x00", `{"n":"7"}`, `{"n":7}}`} {
		if err := os.WriteFile(f.Path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if found, err := f.Load(new(counter)); !found || !errors.Is(err, durable.ErrDamaged) {
			t.Errorf("Load of %q = %v, %v; want ErrDamaged", text, found, err)
		}
	}
	f.Read = func(string) ([]byte, error) { return nil, fs.ErrPermission }
	if _, err := f.Load(new(counter)); !errors.Is(err, fs.ErrPermission) || errors.Is(err, durable.ErrDamaged) {
		t.Errorf("Load of an unreadable file = %v; want only ErrPermission", err)
	}
}
