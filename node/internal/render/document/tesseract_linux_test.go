package document

import (
	"errors"
	"image"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"
)

// fakeTesseract reads the width of an image as its text. It hangs on a width of 2, and crashes on 3.
const fakeTesseract = `#!/bin/sh
while read image && read blank; do
	read magic width rest <$image
	case $width in 2) read never ;; 3) kill -9 $$ ;; esac
	printf '1\t\n4\t1\t1\t1\t1\t0\t0\t0\t9\t9\t-1\t\n5\t1\t1\t1\t1\t1\t0\t0\t9\t9\t90\t%s\n1\t\n' $width
done
`

func TestTesseractStaysLoadedUntilItFails(t *testing.T) {
	dir, starts := t.TempDir(), 0
	program := filepath.Join(dir, "tesseract")
	if out, err := exec.Command("sh", "-c", `printf %s "$1" >"$0" && chmod +x "$0"`, program, fakeTesseract).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out) // written by another process, so that no child of this one holds it open
	}
	e := NewEngine(Config{
		OCR: program, MemoryBytes: 1 << 30, Step: func(time.Duration) {},
		Start:      func(cmd *exec.Cmd, _, _ string) error { starts++; return cmd.Start() },
		MemoryFile: func() (*os.File, error) { return os.CreateTemp(dir, "") },
	})
	for _, tt := range []struct {
		width, starts int
		text          string
	}{{7, 1, "7"}, {8, 1, "8"}, {2, 1, ""}, {9, 2, "9"}, {3, 2, ""}, {5, 3, "5"}, {3, 3, ""}} {
		if e.cfg.Timeout = time.Minute; tt.width == 2 {
			e.cfg.Timeout = time.Millisecond
		}
		lines, err := e.ocr(segmentRawLine, image.NewGray(image.Rect(0, 0, tt.width, 1)))
		failed := err != nil && !errors.Is(err, errSetup) && errors.Is(err, ErrLimit) == (tt.width == 2)
		if starts != tt.starts || tt.text == "" && !failed || tt.text != "" && (len(lines) != 1 || lines[0].text != tt.text) {
			t.Fatalf("width %d: %v, %v after %d starts; want %+v", tt.width, lines, err, starts, tt)
		}
	}
}
