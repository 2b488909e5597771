package series

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/repository"
	"dengbei/node/rpc"
)

func TestChunksThatAreLoadedAheadComeInOrder(t *testing.T) {
	const chunks, chunkBytes, damaged = 50, 40_000, 37
	dir, content, file := t.TempDir(), make([]byte, chunks*chunkBytes), &listedFile{Path: "dump.sql"}
	rand.NewChaCha8([32]byte{}).Read(content)
	zstd, errEncoder := encoder()
	w, err := appendFrames(dir, 0)
	if err := errors.Join(errEncoder, err); err != nil {
		t.Fatal(err)
	}
	for start := 0; start < len(content); start += chunkBytes {
		b := content[start:][:chunkBytes]
		c := chunk{ID: repository.IDOf(digest.Of(b)), Start: int64(start), SizeBytes: chunkBytes}
		if c.Frame, err = w.add(c.ID, zstd.EncodeAll(b, nil)); err != nil {
			t.Fatal(err)
		}
		file.Chunks = append(file.Chunks, c)
	}
	if err := w.close(); err != nil {
		t.Fatal(err)
	}
	f := (&chunkedFile{source: source{ctx: t.Context(), dir: dir}, file: file}).open()
	readFrom := func(start int64) ([]byte, error) {
		return io.ReadAll(io.NewSectionReader(f, start, int64(len(content))))
	}
	for _, start := range []int64{0, 20*chunkBytes + 1, 5} {
		if _, err := f.ReadAt(make([]byte, 3*chunkBytes), 0); err != nil { // leaves chunks ahead that are not wanted
			t.Fatal(err)
		}
		if got, err := readFrom(start); err != nil || !bytes.Equal(got, content[start:]) {
			t.Fatalf("from %d: %d bytes, %v; want the content", start, len(got), err)
		}
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}

	frames, err := os.ReadFile(filepath.Join(dir, framesName))
	if err != nil {
		t.Fatal(err)
	}
	frames[file.Chunks[damaged].Frame.Offset+1000] ^= 1
	if err := os.WriteFile(filepath.Join(dir, framesName), frames, 0o600); err != nil {
		t.Fatal(err)
	}
	f = (&chunkedFile{source: source{ctx: t.Context(), dir: dir}, file: file}).open()
	defer f.Close()
	got, err := readFrom(0)
	place := fmt.Sprintf("%q at %d", file.Path, damaged*chunkBytes)
	if !errors.Is(err, rpc.ErrLost) || !strings.Contains(err.Error(), place) || !bytes.Equal(got, content[:damaged*chunkBytes]) {
		t.Errorf("with a flipped bit: %d bytes, %v; want all before %s, which is lost", len(got), err, place)
	}
}
