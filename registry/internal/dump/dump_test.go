package dump

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/pierrec/lz4/v4"
)

const opening, table, closing = "-- MySQL dump 10.13\n", "CREATE TABLE `a` (`i` int);\n", "-- Dump completed\n"

func TestClosingMarksThatProveNothing(t *testing.T) {
	for body, want := range map[string]End{
		"":                       Tableless,
		"CREATE DATABASE `a`;\n": Tableless,
		table + "mysqldump: Couldn't execute 'SELECT * FROM `b`': Table is marked as crashed (145)\n":    Failed,
		table + "-- failed on view `v`: CREATE VIEW `v` AS select 1\n":                                   Failed,
		table + "mysqldump: [Warning] Using a password on the command line interface can be insecure.\n": Whole,
	} {
		text := opening + body + closing
		if end, err := Check(t.Context(), File{SizeBytes: int64(len(text)), Content: strings.NewReader(text)}); end != want || err != nil {
			t.Errorf("%q: %v, %v; want %v", body, end, err, want)
		}
	}
}

func TestAFailingDiskIsNoTruncatedDump(t *testing.T) {
	content := io.MultiReader(strings.NewReader(opening), iotest.ErrReader(io.ErrUnexpectedEOF))
	if end, err := Check(t.Context(), File{Content: content}); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("Check = %v, %v; want the disk's error", end, err)
	}
}

func TestWithinLZ4(t *testing.T) {
	for text, want := range map[string]End{opening: Cut, opening + table + closing: Whole, "a letter": Unchecked} {
		var b bytes.Buffer
		z := lz4.NewWriter(&b)
		if _, err := z.Write([]byte(text)); err != nil || z.Close() != nil {
			t.Fatal("lz4 has failed:", err)
		}
		if end, err := Check(t.Context(), File{SizeBytes: int64(b.Len()), Content: &b}); end != want || err != nil {
			t.Errorf("%q: %v, %v; want %v", text, end, err, want)
		}
	}
}

func FuzzCheck(f *testing.F) {
	for _, seed := range []string{opening, "PGDMP\x01\x0e\x00\x04\x08\x01" + strings.Repeat("\x00", 60), "\x04\x22\x4d\x18", "\xff\xfe"} {
		f.Add([]byte(seed), true)
	}
	f.Fuzz(func(t *testing.T, b []byte, piped bool) {
		if _, err := Check(t.Context(), File{SizeBytes: int64(len(b)), Content: bytes.NewReader(b), Piped: piped}); err != nil {
			t.Errorf("the content is taken for a failing disk: %v", err)
		}
	})
}
