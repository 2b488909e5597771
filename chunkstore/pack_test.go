package chunkstore

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"dengbei/chunkstore/chunktest/ramdisk"
	"dengbei/chunkstore/digest"
)

// Packs of every length around a piece are stored as they are, on a disk and in memory, and in strokes of any length.
func TestPacksAroundAPiece(t *testing.T) {
	src := rand.NewChaCha8([32]byte{7})
	rnd := rand.New(src)
	for _, root := range []string{t.TempDir(), ramdisk.TempDir(t)} { // file systems of two kinds
		f, err := Create(filepath.Join(root, "repo"))
		must(t, err)
		for _, n := range []int{1, directAlign, packPieceBytes - 1, packPieceBytes, packPieceBytes + 1, 3*packPieceBytes + directAlign, (packPiecesAhead+2)*packPieceBytes + 5} {
			content := make([]byte, n)
			_, _ = src.Read(content) // gives always all
			s, err := f.Stage(Pack)
			must(t, err)
			for rest := content; len(rest) > 0; {
				stroke := min(len(rest), 1+rnd.IntN(700_000))
				_, err := s.Write(rest[:stroke])
				must(t, err)
				rest = rest[stroke:]
			}
			e, err := s.Commit()
			must(t, err)
			r, err := f.Open(t.Context(), e.Name)
			must(t, err)
			got, err := io.ReadAll(r)
			r.Close()
			if err != nil || !bytes.Equal(got, content) || e.Name.ID != digest.Of(content) || e.SizeBytes != int64(n) {
				t.Errorf("%s, %d bytes: read back %d, %v as %v", root, n, len(got), err, e)
			}
		}
	}
}

// brokenFile is a file of which some write fails.
type brokenFile struct {
	DiskFile
	left int // writes until then
}

var errBroken = errors.New("broken disk")

func (b *brokenFile) Write(p []byte) (int, error) {
	if b.left--; b.left < 0 {
		return 0, errBroken
	}
	return b.DiskFile.Write(p)
}

// A piece that could not be written is told, at the latest when the pack is finished.
func TestPackWriterTellsOfEveryPiece(t *testing.T) {
	const pieces = packPiecesAhead + 2
	for broken := range pieces + 1 {
		t.Run(fmt.Sprint(broken), func(t *testing.T) {
			file, err := os.Create(filepath.Join(t.TempDir(), "pack"))
			must(t, err)
			defer file.Close()
			w := newPackWriter(&brokenFile{file, broken}, newPieces())
			_, err = w.Write(make([]byte, pieces*packPieceBytes+1))
			if err == nil {
				err = w.flush()
			}
			w.drop()
			if !errors.Is(err, errBroken) {
				t.Errorf("writing and flushing = %v; want the error of write %d", err, broken+1)
			}
		})
	}
}

// busyFile takes nothing until it is free.
type busyFile struct {
	DiskFile
	free chan struct{}
}

func (b busyFile) Write(p []byte) (int, error) {
	<-b.free
	return b.DiskFile.Write(p)
}

func TestPackWriterGoesSoFarAheadOfABusyDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		file, err := os.Create(filepath.Join(t.TempDir(), "pack"))
		must(t, err)
		defer file.Close()
		busy := busyFile{file, make(chan struct{})}
		w, taken := newPackWriter(busy, newPieces()), make(chan error, 2*packPiecesAhead)
		go func() {
			defer close(taken)
			for range cap(taken) {
				_, err := w.Write(make([]byte, packPieceBytes))
				taken <- err
			}
		}()
		if synctest.Wait(); len(taken) != packPiecesAhead {
			t.Errorf("%d pieces were taken; want %d", len(taken), packPiecesAhead)
		}
		close(busy.free)
		for err := range taken {
			must(t, err)
		}
		must(t, w.flush())
	})
}

// hiccup is a disk of which one write fails, and none after it.
type hiccup struct {
	LocalDisk
	at int
}

func (d *hiccup) OpenFile(path string, flag int, perm fs.FileMode) (DiskFile, error) {
	f, err := d.LocalDisk.OpenFile(path, flag, perm)
	return &hiccupFile{f, d}, err
}

type hiccupFile struct {
	DiskFile
	disk *hiccup
}

func (f *hiccupFile) Write(p []byte) (int, error) {
	if f.disk.at--; f.disk.at == 0 {
		return 0, errBroken
	}
	return f.DiskFile.Write(p)
}

// A file of which something could not be written does not get its name, whatever is written after that.
func TestNothingIsStoredAfterAFailedWrite(t *testing.T) {
	for _, kind := range []Kind{Index, Pack} {
		f, err := OpenOn(&hiccup{at: 2}, create(t).Dir())
		must(t, err)
		s, err := f.Stage(kind)
		must(t, err)
		failed := false
		for range packPiecesAhead + 4 {
			_, err := s.Write(make([]byte, packPieceBytes))
			failed = failed || err != nil
		}
		if e, err := s.Commit(); !failed || !errors.Is(err, errBroken) {
			t.Errorf("%s: a write has failed: %v; Commit() = %v, %v; want its error", kind, failed, e, err)
		}
		for e := range f.List(t.Context(), kind) {
			t.Errorf("%v is stored", e)
		}
	}
}
