package render

import (
	"bytes"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"

	"dengbei/registry/inspection/structure/structuretest"
)

func TestOCRGoesOnWhereItWasStopped(t *testing.T) {
	if languages, _ := exec.Command("tesseract", "--list-langs").Output(); !bytes.Contains(languages, []byte("chi_sim")) {
		t.Skip("needs tesseract with chi_sim")
	}
	r, scan := open(t, Config{OCR: "tesseract"}), string(structuretest.ScannedTIFF())
	file := zipOf(t, map[string]string{"a.tif": scan, "b.docx": docxShowing(t, scan), "c.txt": "正文"})
	var known []Scan
	for waiting := 4; waiting >= 0; waiting-- {
		got, err := r.Extract(t.Context(), "a.zip", bytes.NewReader(file), int64(len(file)), known, Part{})
		if err != nil || got.Scanned != 4 || got.Waiting != waiting || got.Unread < waiting || !strings.Contains(got.Text, "正文") {
			t.Fatalf("with %d pages known: %+v, %v", len(known), got, err)
		}
		err = r.Recognise(t.Context(), "a.zip", bytes.NewReader(file), int64(len(file)), known, Part{}, everyPage(func(s Scan) bool {
			known = append(known, s)
			return false
		}))
		if err != nil {
			t.Fatal(err)
		}
	}
	var places []string
	for _, s := range known {
		places = append(places, fmt.Sprint(s.Index, s.Member, s.Page))
	}
	if !slices.Equal(places, []string{"0a.tif1", "1a.tif2", "2b.docx1", "3b.docx1"}) { // a picture's pages have its number
		t.Errorf("it has read %+v", known)
	}
}

func TestOCRHasTheLowestPriority(t *testing.T) {
	r, doc := New(Config{}), structuretest.TextOFD("通知")
	defer r.Close()
	if err := r.Recognise(t.Context(), "a.ofd", bytes.NewReader(doc), int64(len(doc)), nil, Part{}, PageSink{}); err != nil {
		t.Fatal(err)
	}
	// The system call returns 20 less the lowest nice value of any thread.
	if got, err := syscall.Getpriority(syscall.PRIO_PGRP, processOf(t, r.fullText.all[0]).Pid); got != 1 || err != nil {
		t.Errorf("nice %d, %v; want 19", 20-got, err)
	}
}

func TestOCRWorkersFitProcessorsAndMemory(t *testing.T) {
	for _, row := range []struct {
		processors int
		serverMiB  int64
		want       int
	}{{2, 3800, 2}, {16, 31_900, 16}, {16, 7800, 4}, {8, 64_000, 8}, {4, 0, 1}} {
		if got := defaultOCRWorkers(row.processors, row.serverMiB<<20, 1<<30); got != row.want {
			t.Errorf("%+v: %d workers", row, got)
		}
	}
}
