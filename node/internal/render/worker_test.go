package render

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"dengbei/registry/inspection/structure/structuretest"
)

// watched calls a function before each read but the first, which tells the kind of the file.
type watched struct {
	io.ReaderAt
	reads  int
	before func() error
}

func (w *watched) ReadAt(b []byte, offset int64) (int, error) {
	if w.reads++; w.reads > 1 {
		if err := w.before(); err != nil {
			return 0, err
		}
	}
	return w.ReaderAt.ReadAt(b, offset)
}

// processOf finds a worker's process by its standard input.
func processOf(t *testing.T, w *worker) *os.Process {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.Skip("needs /proc")
	}
	pipe, _ := w.proc.stdin.Stat()
	inputs, _ := filepath.Glob("/proc/[0-9]*/fd/0")
	for _, input := range inputs {
		if info, err := os.Stat(input); err == nil && os.SameFile(info, pipe) {
			pid, _ := strconv.Atoi(strings.Split(input, "/")[2])
			p, _ := os.FindProcess(pid)
			return p
		}
	}
	t.Fatal("the worker has no process")
	return nil
}

func TestTheWorkerIsReusedAndReplaced(t *testing.T) {
	r, doc := open(t, Config{}), structuretest.TextOFD("通知")
	works := func() int {
		t.Helper()
		if got, err := textOf(t, r, "a.ofd", doc); got != "通知" || err != nil {
			t.Fatalf("Text = %q, %v", got, err)
		}
		return processOf(t, r.texts).Pid
	}
	during := func(ctx context.Context, before func() error) error {
		_, err := r.Extract(ctx, "a.ofd", &watched{ReaderAt: bytes.NewReader(doc), before: before}, int64(len(doc)), nil, Part{})
		return err
	}
	first := works()
	if _, err := textOf(t, r, "cut.ofd", doc[:99]); !errors.Is(err, ErrDamaged) || works() != first || first == os.Getpid() {
		t.Errorf("a damaged file gives %v, and should leave the worker in use", err)
	}
	if err := during(t.Context(), func() error { return processOf(t, r.texts).Kill() }); !errors.Is(err, ErrDamaged) || works() == first {
		t.Errorf("a crash gives %v, and should be followed by a new worker", err)
	}
	if err := processOf(t, r.texts).Kill(); err != nil {
		t.Fatal(err)
	}
	<-r.texts.proc.exited
	works()
	disk := errors.New("the disk fails")
	if err := during(t.Context(), func() error { return disk }); !errors.Is(err, disk) || errors.Is(err, ErrDamaged) {
		t.Errorf("a failing read gives %v; want its own error", err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	if err := during(ctx, func() error { cancel(); return nil }); !errors.Is(err, context.Canceled) {
		t.Errorf("a cancelled call gives %v", err)
	}
	works()
	last := r.texts.proc
	r.Close()
	if _, err := textOf(t, r, "a.ofd", doc); !errors.Is(err, errClosed) || !last.hasExited() {
		t.Errorf("after Close: %v, worker ended: %t", err, last.hasExited())
	}
}

func TestAnEndlessFileMeetsTheTimeLimit(t *testing.T) {
	// Ten references of a composite object to itself are 10^8 visits within the limit on depth.
	loop := strings.Repeat(`<CompositeObject ResourceID="9"/>`, 10)
	doc := ofdOf(t, loop, map[string]string{"Res.xml": `<Res><Units><CompositeGraphicUnit ID="9"><Content>` + loop + `</Content></CompositeGraphicUnit></Units></Res>`})
	r := open(t, Config{Timeout: 200 * time.Millisecond})
	if _, err := textOf(t, r, "loop.ofd", doc); !errors.Is(err, ErrLimit) || r.texts.proc != nil {
		t.Errorf("Text = %v; want the limit, and the worker ended", err)
	}
}

type letters struct{}

func (letters) ReadAt(b []byte, _ int64) (int, error) {
	return copy(b, bytes.Repeat([]byte{'a'}, len(b))), nil
}

func TestALargeFileMeetsTheMemoryLimit(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("memory is measured on Linux only")
	}
	r := open(t, Config{MemoryBytes: 32 << 20})
	if _, err := r.Page(t.Context(), "a.xls", letters{}, 64<<20, View{Page: 1}); !errors.Is(err, ErrLimit) || !strings.Contains(err.Error(), "32 MiB of memory") {
		t.Errorf("Page = %v; want the limit on memory", err)
	}
}

func TestAHugeImageIsRefusedByItsHeader(t *testing.T) {
	const gif = "GIF89a\xFF\xFF\xFF\xFF\x00\x00\x00"
	if _, err := open(t, Config{}).Page(t.Context(), "a.gif", strings.NewReader(gif), int64(len(gif)), View{Page: 1}); !errors.Is(err, ErrLimit) {
		t.Errorf("Page = %v; want the limit", err)
	}
}

func TestOnlyWhatAPageNeedsIsRead(t *testing.T) {
	b := append(structuretest.ScannedTIFF(), make([]byte, 20*blockBytes)...)
	content := &watched{ReaderAt: bytes.NewReader(b), before: func() error { return nil }}
	if _, err := open(t, Config{}).Page(t.Context(), "a.tif", content, int64(len(b)), View{Page: 1}); err != nil || content.reads != 2 {
		t.Errorf("Page = %v after %d reads; want 2", err, content.reads)
	}
}
