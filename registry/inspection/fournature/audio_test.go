package fournature

import (
	"bytes"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// unabridged shows the recogniser all that it asks for, and notes where a source gives less.
type unabridged struct {
	source
	spared map[int]bool // by the length that was asked for
}

func (u unabridged) Slice(off int64, l int) ([]byte, error) {
	return u.give(u.source.Slice, u.w.Slice, off, l)
}

func (u unabridged) EofSlice(off int64, l int) ([]byte, error) {
	return u.give(u.source.EofSlice, u.w.EofSlice, off, l)
}

func (u unabridged) give(usual, whole func(int64, int) ([]byte, error), off int64, l int) ([]byte, error) {
	b, err := whole(off, l)
	if given, _ := usual(off, l); len(given) < len(b) {
		u.spared[l] = true
	}
	return b, err
}

// mp3 returns frames of one length behind so many other bytes, and as many after them.
func mp3(sync byte, around int) []byte {
	frame := append([]byte{0xff, sync, 0x90}, make([]byte, 414)...)
	return slices.Concat(make([]byte, around), bytes.Repeat(frame, 12), make([]byte, min(around, 1300)))
}

// What the recogniser is spared changes nothing: in its makers' example of every signature, and in MP3 that begins as late as it may.
func TestSparedAudioChangesNothing(t *testing.T) {
	dir, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", "github.com/richardlehane/siegfried").Output()
	if err != nil {
		t.Fatal(err)
	}
	files := map[string][]byte{}
	suite := os.DirFS(filepath.Join(strings.TrimSpace(string(dir)), "cmd", "sf", "testdata", "skeleton-suite"))
	err = fs.WalkDir(suite, ".", func(name string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			files[name], err = fs.ReadFile(suite, name)
		}
		return err
	})
	if err != nil || len(files) < 1000 {
		t.Fatalf("%d examples, %v", len(files), err)
	}
	for sync := 0xe0; sync <= 0xff; sync++ {
		for _, around := range []int{0, 1, 1795} {
			files[fmt.Sprintf("made-%x-%d", sync, around)] = mp3(byte(sync), around)
		}
	}
	sf, spared, audio := sharedFormats().load(), map[int]bool{}, 0
	for name, content := range files {
		var c capture
		c.Write(content)
		from := source{t.Context(), c.window(bytes.NewReader(content))}
		identify := func(from io.Reader) (all [][]string) {
			buf, err := sf.Buffer(from)
			defer sf.Put(buf)
			ids, _ := sf.IdentifyBuffer(buf, err, name, "") // some containers are mere skeletons
			for _, id := range ids {
				all = append(all, id.Values())
			}
			return all
		}
		got, want := identify(from), identify(unabridged{from, spared})
		if !slices.EqualFunc(got, want, slices.Equal) {
			t.Errorf("%s is %q; want %q", name, got, want)
		}
		if strings.HasPrefix(name, "made-") && len(want) > 0 && want[0][1] == "fmt/134" {
			audio++
		}
	}
	if audio < 15 {
		t.Errorf("%d of those made here are MP3; want five kinds of frame at three places", audio)
	}
	if !spared[audioFromStart] || !spared[audioFromEnd] {
		t.Errorf("spared %v: this version of the recogniser asks for other lengths", spared)
	}
}
