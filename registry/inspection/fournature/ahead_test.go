package fournature

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"sync"
	"testing"
)

func TestLocalFilesAreOpenedAheadAndClosed(t *testing.T) {
	dir, files := t.TempDir(), map[string][]byte{"缺.txt": []byte("缺")}
	for i := range 3 * aheadFiles {
		name := fmt.Sprintf("%03d.txt", i)
		files[name] = []byte("第" + name)
		if err := os.WriteFile(filepath.Join(dir, name), files[name], 0o600); err != nil {
			t.Fatal(err)
		}
	}
	var mu sync.Mutex // guards opened
	var opened []*os.File
	failing, broken := "", errors.New("the disk fails")
	p := pack(t, files)
	p.Open = func(_ int, name string) (io.ReadCloser, error) {
		if name == failing {
			return nil, broken
		}
		f, err := os.Open(filepath.Join(dir, name))
		if mu.Lock(); err == nil {
			opened = append(opened, f)
		}
		mu.Unlock()
		return f, err
	}
	want := inspect(t, p)
	p.Local = true
	if got := inspect(t, p); !reflect.DeepEqual(got, want) {
		t.Errorf("of local files the report has %v; want the same as else, %v", found(got), found(want))
	}
	failing = fmt.Sprintf("%03d.txt", aheadFiles)
	if _, err := Inspect(t.Context(), p, schemeOf(t, Transfer), Options{Formats: sharedFormats()}); !errors.Is(err, broken) {
		t.Errorf("Inspect = %v; want %v", err, broken)
	}
	for _, f := range opened {
		if f.Close() == nil {
			t.Fatalf("%s was left open", f.Name())
		}
	}
}
