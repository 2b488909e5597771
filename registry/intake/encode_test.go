package intake

import (
	"bytes"
	"fmt"
	"runtime"
	"testing"
	"time"
	"unicode/utf8"
)

func TestAFileIsWrittenAsTheLibraryWouldWriteIt(t *testing.T) {
	times := map[string]time.Time{
		"": time.Date(10000, 1, 1, 0, 0, 0, 0, time.UTC), "2026-02-28T17:02:03.00045Z": time.Date(2026, 3, 1, 1, 2, 3, 450000, time.FixedZone("", 8*3600)),
	}
	for c := rune(1); c <= 0xFFFF; c++ {
		if !utf8.ValidRune(c) {
			continue
		}
		for modified, at := range times {
			f := file("a"+string(c), "content")
			f.ModTime = at
			want, err := marshalLine(encodedFile{Path: f.Path, SizeBytes: f.SizeBytes, SHA256: f.SHA256, SM3: f.SM3, Modified: modified})
			must(t, err)
			if got := append(appendFile(nil, &f, true), '\n'); !bytes.Equal(got, want) {
				t.Fatalf("appendFile = %s; want %s", got, want)
			}
		}
	}
}

// manyFiles returns so many small files.
func manyFiles(count int) map[string]string {
	files := map[string]string{}
	for i := range count {
		files[fmt.Sprintf("d/%05d", i)] = fmt.Sprint(i)
	}
	return files
}

// allocatedBytes returns how much memory f asks for.
func allocatedBytes(f func()) int {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return int(after.TotalAlloc - before.TotalAlloc)
}

func TestAnIDTakesLessMemoryThanItsDescription(t *testing.T) {
	sub := submission("x", manyFiles(5000))
	sub.Records[0].Files = sorted(sub.Records[0].Files)
	text, err := Canonical(sub)
	must(t, err)
	if got := allocatedBytes(func() { _, err = ID(sub) }); err != nil || got > len(text) {
		t.Errorf("ID allocates %d bytes, %v; the description has %d", got, err, len(text))
	}
}
