package render

import (
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"time"

	"dengbei/registry/inspection/structure/structuretest"
)

// startService starts an instance for each connection as systemd does, but confines none. It returns the newest instance.
func startService(t *testing.T) *atomic.Pointer[os.Process] {
	dir := t.TempDir()
	socket, err := net.ListenUnix("unix", &net.UnixAddr{Name: filepath.Join(dir, "s")})
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv(socketVariable, socket.Addr().String())

	var newest atomic.Pointer[os.Process]
	var running sync.WaitGroup
	t.Cleanup(func() { socket.Close(); running.Wait() })
	running.Go(func() {
		for conn, err := socket.AcceptUnix(); err == nil; conn, err = socket.AcceptUnix() {
			file, err := conn.File()
			cmd := exec.Command("/proc/self/exe")
			cmd.Env, cmd.Stdin = []string{instanceMark + "=1", "TMPDIR=" + dir}, file
			if err := errors.Join(err, cmd.Start(), file.Close(), conn.Close()); err != nil {
				t.Error(err)
				return
			}
			newest.Store(cmd.Process)
			running.Go(func() { _ = cmd.Wait() })
		}
	})
	return &newest
}

func TestServiceKeepsTheLimits(t *testing.T) {
	newest := startService(t)
	for name, test := range map[string]func(*testing.T){
		"crash": TestTheWorkerIsReusedAndReplaced, "time": TestAnEndlessFileMeetsTheTimeLimit, "memory": TestALargeFileMeetsTheMemoryLimit,
		"confined": TestConverterIsConfined, "failures": TestConverterFails, "processes": TestConverterLeavesNoProcess,
		"verdicts": TestEachFileGetsItsOwnVerdict,
	} {
		t.Run(name, func(t *testing.T) {
			before := newest.Load()
			if test(t); newest.Load() == before {
				t.Error("the service was not used")
			}
		})
	}

	_, err := convertWith(t, time.Minute, t.TempDir(), "kill -KILL $$")
	if tool, ok := errors.AsType[*ToolError](err); !ok || tool.Cause != CauseMemory {
		t.Errorf("a converter that Linux kills: %v; want a lack of memory", err)
	}
}

func TestServiceStopBlamesNoFile(t *testing.T) {
	newest := startService(t)
	r, doc := open(t, Config{}), structuretest.TextOFD("通知")
	stopping := &watched{ReaderAt: bytes.NewReader(doc), before: func() error {
		worker := processOf(t, r.texts)
		err := newest.Load().Kill()
		<-r.texts.proc.exited
		_ = worker.Kill() // as systemd does, unless it has ended with its parent
		return err
	}}

	if _, err := r.Extract(t.Context(), "a.ofd", stopping, int64(len(doc)), nil, Part{}); !errors.Is(err, ErrUnavailable) || errors.Is(err, ErrDamaged) {
		t.Errorf("Extract = %v; want the service's error", err)
	}
	if got, err := textOf(t, r, "a.ofd", doc); got != "通知" || err != nil {
		t.Errorf("afterwards: %q, %v", got, err)
	}
}

func TestServiceGetsWholeFiles(t *testing.T) {
	startService(t)
	program := filepath.Join(t.TempDir(), "gs")
	if err := os.WriteFile(program, []byte("#!/bin/sh\ncp source.pdf document.pdf"), 0o700); err != nil {
		t.Fatal(err)
	}
	c, content := Converter{Ghostscript: program, Timeout: time.Minute, MemoryBytes: 512 << 20}, strings.Repeat("档案", 1<<20)

	result, err := c.ToPDFA(t.Context(), Ghostscript, strings.NewReader(content), filepath.Join(t.TempDir(), "work"))
	if got, _ := os.ReadFile(result); err != nil || string(got) != content {
		t.Errorf("ToPDFA = %d bytes, %v; want %d", len(got), err, len(content))
	}

	disk := errors.New("the disk fails")
	truncated := io.MultiReader(strings.NewReader(content), iotest.ErrReader(disk))
	if _, err := c.ToPDFA(t.Context(), Ghostscript, truncated, filepath.Join(t.TempDir(), "work")); !errors.Is(err, disk) {
		t.Errorf("ToPDFA of a file that is read in part: %v", err)
	}
}

func TestNothingRunsWithoutTheService(t *testing.T) {
	t.Setenv(socketVariable, filepath.Join(t.TempDir(), "absent"))

	if _, err := textOf(t, open(t, Config{}), "a.ofd", structuretest.TextOFD("通知")); !errors.Is(err, ErrUnavailable) {
		t.Errorf("the worker: %v", err)
	}
	_, err := convertWith(t, time.Minute, t.TempDir(), "echo pdf >document.pdf")
	if tool, ok := errors.AsType[*ToolError](err); !ok || tool.Cause != CauseCannotStart {
		t.Errorf("the converter: %v", err)
	}
	if got, _ := Probe(t.Context(), t.TempDir()); got != NoAnswer {
		t.Errorf("Probe = %s", got)
	}
}

func TestProbeFindsAWeakService(t *testing.T) {
	startService(t)
	absent := filepath.Join(t.TempDir(), "fonts")
	if got, unreadable := Probe(t.Context(), t.TempDir(), "/bin/sh", absent); got != WeakService || !slices.Equal(unreadable, []string{absent}) {
		t.Errorf("Probe = %s, %q", got, unreadable)
	}
}
