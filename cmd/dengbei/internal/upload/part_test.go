package upload

import (
	"bytes"
	"path/filepath"
	"strings"
	"testing"

	"dengbei/chunkstore/digest"
	"dengbei/cmd/dengbei/internal/clitest"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
)

// Only what the centre asks for by its content leaves the disc, and a file that is not as announced is named.
func TestGather(t *testing.T) {
	disc := t.TempDir()
	for path, text := range map[string]string{
		"2025/正文/a.txt": "first", "2025/正文/b.txt": "SECOND", "2025/正文/c.txt": "third, longer than announced",
		"other/name.bin": "fourth", "private.txt": "nobody asks",
	} {
		clitest.WriteFile(t, filepath.Join(disc, path), []byte(text))
	}
	var lacking []*nodepb.LackingFile
	for i, f := range [][2]string{{"正文/a.txt", "first"}, {"正文/b.txt", "second"}, {"正文/c.txt", "third"}, {"正文/d.txt", "fourth"}, {"正文/e.txt", "fifth is elsewhere"}} {
		lacking = append(lacking, &nodepb.LackingFile{File: uint32(i), Path: f[0], SizeBytes: uint64(len(f[1])), Sha256: digest.Of([]byte(f[1])).Bytes()})
	}
	var said bytes.Buffer
	con := &term.Console{Err: &said, JSON: true}
	here, err := findFiles(t.Context(), con, newCarrierScan(lacking, con.Note), []string{disc}, lacking)
	if err != nil || len(here) != 2 || here[digest.Of([]byte("fourth"))].path != "name.bin" {
		t.Errorf("gather = %v, %v; want the first and the fourth", here, err)
	}
	for _, name := range []string{"a.txt", "b.txt", "c.txt", "d.txt", "e.txt", "private.txt"} {
		if told := strings.Contains(said.String(), name); told != (name == "b.txt" || name == "c.txt") {
			t.Errorf("of %s it says\n%s", name, &said)
		}
	}

	got := &sink{files: map[[2]uint32]*bytes.Buffer{}}
	s := newPart("", lacking, here, func(int) {})
	if err := s.send(got, []uint32{0, 0, 2, 0, 3, 2}, map[[2]uint32]uint64{{0, 0}: 2}); err != nil || got.ended != 2 || got.files[[2]uint32{0, 0}].String() != "rst" || got.files[[2]uint32{0, 3}].String() != "fourth" {
		t.Errorf("sent are %v, %v; want the rest of the first, and the fourth", got.files, err)
	}
	for _, runs := range [][]uint32{nil, {0, 1, 2}, {0, 4, 9, 7, 0, 1}, {1, 0, 5}, {0, 1 << 31, 1 << 31}, {0, 0}} {
		got = &sink{files: map[[2]uint32]*bytes.Buffer{}}
		if err := s.send(got, runs, nil); err != nil || len(got.files) > 0 {
			t.Errorf("of runs %d %v are sent, %v; want nothing", runs, got.files, err)
		}
	}
}

func TestOnlyTheTagFilesOfADiscAreNoExtraFiles(t *testing.T) {
	disc := t.TempDir()
	for _, path := range []string{"bagit.txt", "manifest-sm3.txt", "tagmanifest-sha256.txt", "manifest-private.txt", "data/manifest-sm3.txt"} {
		clitest.WriteFile(t, filepath.Join(disc, path), []byte("text"))
	}
	s := newCarrierScan(nil, func(string, ...any) {})
	s.seen.Label = "D1"
	if err := s.walk(disc + string(filepath.Separator)); err != nil || s.seen.GetExtra() != 2 {
		t.Errorf("%d extra files, %v; want 2", s.seen.GetExtra(), err)
	}
}
