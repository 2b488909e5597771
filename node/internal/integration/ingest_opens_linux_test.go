package integration

import (
	"encoding/base64"
	"encoding/binary"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"dengbei/node/internal/fixture"
	"dengbei/registry/intake"
)

// countOpens returns how often a file is opened during do.
func countOpens(t *testing.T, path string, do func()) (opens int) {
	t.Helper()
	fd, err := unix.InotifyInit1(unix.IN_NONBLOCK | unix.IN_CLOEXEC)
	fixture.Must(t, err)
	defer unix.Close(fd)
	_, err = unix.InotifyAddWatch(fd, path, unix.IN_ALL_EVENTS) // opens with no other event between them would be merged
	fixture.Must(t, err)

	do()

	events := make([]byte, 64<<10)
	n, err := unix.Read(fd, events)
	fixture.Must(t, err)
	for event := range slices.Chunk(events[:n], unix.SizeofInotifyEvent) {
		if binary.NativeEndian.Uint32(event[4:])&unix.IN_OPEN != 0 {
			opens++
		}
	}
	return opens
}

func TestTheChecksOfAnInspectionShareOneRead(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	page := `<html><img src="data:image/tiff;base64,` + base64.StdEncoding.EncodeToString([]byte(scanOf("机密★10年\f"+strings.Repeat("通知", 4000)))) + `"></html>`
	for _, tt := range []struct {
		name, content string
		ocr, marked   bool
		opens         int
	}{
		{"a.txt", "通知", false, false, 1},
		{"a.tif", scanOf("通知"), false, false, 1},
		{"b.txt", "通知", true, false, 1},
		{"元数据.xml", "<a><题名>通知</题名></a>", true, false, 1},
		// OCR takes its turns before the other checks, with a read of its own.
		{"b.tif", scanOf("机密★10年"), true, true, 2},
		{"scan.txt", scanOf("机密★10年"), true, true, 3}, // among few files, its beginning may show a dump
		{"a.html", page, true, true, 2},
	} {
		if tt.ocr {
			c.restartWithOCR(t, new(int))
		}
		c.Quarantine.Guard(c.Pipeline.Gate())
		id := c.Hand(t, "330000/unit", intake.Record{Title: "收文"}, tt.name, tt.content, time.Now())
		f, err := c.Quarantine.Open(id, 0, tt.name)
		fixture.Must(t, err)
		f.Close()

		var found string
		opens := countOpens(t, f.Name(), func() { found = c.scanFindings(t, id) })
		if opens != tt.opens || strings.Contains(found, "secrecy_mark_scan") != tt.marked {
			t.Errorf("%s: opened %d times, %s; want %d times, a mark %t", tt.name, opens, found, tt.opens, tt.marked)
		}
	}
}
