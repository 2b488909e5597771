package recipient

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"
)

// tarContents returns the contents of an archive's entries, as far as they can be read.
func tarContents(archive []byte) (contents []string) {
	for in := tar.NewReader(bytes.NewReader(archive)); ; {
		if _, err := in.Next(); err != nil {
			return contents
		}
		content, _ := io.ReadAll(in) // a part counts too
		contents = append(contents, string(content))
	}
}

func TestNoByteOfASmallFileWithAnotherSM3EntersAnArchive(t *testing.T) {
	var out bytes.Buffer
	r := NewTar(&out, Records, one)
	r.SkipSHA256()

	err := errors.Join(take(r, one, "data/a", "a"), takeFlipped(r, "data/b", "b"), take(r, one, "data/c", "c"), r.Finish(time.Now()))
	if got := tarContents(out.Bytes()); !errors.Is(err, ErrAgain) || !slices.Equal(got, []string{"a"}) {
		t.Errorf("the archive has %q, %v; want the first file and ErrAgain", got, err)
	}
	if err := r.Finish(time.Now()); !errors.Is(err, ErrAgain) {
		t.Errorf("a second Finish = %v; want ErrAgain", err)
	}
}

func TestHeldFilesKeepTheirOrderAndTheirBounds(t *testing.T) {
	var contents []string
	for i := range 2*maxHeldFiles + 3 {
		contents = append(contents, strings.Repeat(fmt.Sprint(i), i%7))
	}
	for i := range 7 {
		contents = append(contents, strings.Repeat(fmt.Sprint(i), maxHeldFileBytes))
	}
	contents = append(contents, strings.Repeat("x", maxHeldFileBytes+1), "last")

	var out bytes.Buffer
	r := NewTar(&out, Records, one)
	held := &r.to.(*archive).held
	for i, content := range contents {
		path := fmt.Sprint(payload, i)
		if err := take(r, one, path, content); err != nil {
			t.Fatal(err)
		}
		if _, last, _ := r.Behind(); last != path {
			t.Fatalf("after a break it goes on behind %s; want %s", last, path)
		}
		if len(held.files) > maxHeldFiles || held.sizeBytes > maxHeldBytes {
			t.Fatalf("%d files of %d bytes are held", len(held.files), held.sizeBytes)
		}
	}

	if err := r.Finish(time.Now()); err != nil || r.Files != uint64(len(contents)) || !slices.Equal(tarContents(out.Bytes()), contents) {
		t.Errorf("Finish = %v with %d files; want all %d as they were taken", err, r.Files, len(contents))
	}
}
