package render

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"dengbei/node/internal/host/diskspace"
	"dengbei/node/internal/render/sandbox"
)

// javaOptions suit a short run in confinement. Java cannot read /dev/random there, and would spend seconds on timing its threads for a seed.
const javaOptions = "-XX:+UseSerialGC -XX:TieredStopAtLevel=1 -XX:-UsePerfData -Djava.io.tmpdir=. -Duser.home=. -Djava.security.egd=file:/dev/urandom"

// runConfined runs a program in dir until it ends, or ctx does.
func runConfined(ctx context.Context, dir string, memoryBytes int64, program string, args []string) (ended outcome, _ error) {
	self, err := executable()
	if err != nil {
		return ended, err
	}
	cmd := exec.CommandContext(ctx, self, append([]string{program}, args...)...)
	cmd.Args[0], cmd.Dir = "dengbei-convert", dir
	cmd.Env = append(sandbox.SupervisorEnv(memoryBytes, installation(program)),
		"PATH="+installation(program)+"/bin:/usr/local/bin:/usr/bin:/bin", "LANG=C.UTF-8", "HOME="+dir, "TMPDIR="+dir,
		fmt.Sprintf("JAVA_OPTS=-Xmx%dm %s", memoryBytes>>21, javaOptions),
	)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	var output tailWriter
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = &output, &output, time.Second
	cmd.Cancel = func() error { killGroup(cmd.Process); return nil }
	if _, err := cmd.StdinPipe(); err != nil { // Wait closes it
		return ended, err
	}
	if err := cmd.Start(); err != nil {
		return ended, err
	}
	done := make(chan error)
	go func() { done <- cmd.Wait() }()
	// A converter deletes its temporary files when it fails, so the disk is watched while it runs.
	var freeBytes int64
	for running := true; running; {
		select {
		case err = <-done:
			running = false
		case <-time.After(watchInterval(freeBytes)):
		}

		var full bool
		freeBytes, full = diskRoom(dir)
		ended.diskFull = ended.diskFull || full
	}
	killGroup(cmd.Process) // what the program has left running
	state := cmd.ProcessState
	if state == nil {
		return ended, err
	}
	ended.failed, ended.output = !state.Success(), string(output.text)
	return ended, nil
}

func diskRoom(dir string) (freeBytes int64, full bool) {
	const minFreeBytes = 1 << 20
	disk, err := diskspace.Of(dir)
	return disk.FreeBytes, err == nil && (disk.NoInodes || disk.UsedBytes > 0 && disk.FreeBytes < minFreeBytes) // some file systems report no size
}

// tailWriter keeps the end of what is written to it.
type tailWriter struct{ text []byte }

func (w *tailWriter) Write(b []byte) (int, error) {
	const maxBytes = 256 << 10
	w.text = append(w.text[max(0, len(w.text)-maxBytes):], b...)
	return len(b), nil
}

// installation returns the directory that has a program with its libraries.
func installation(program string) string {
	dir := filepath.Dir(program)
	if filepath.Base(dir) == "program" { // LibreOffice as its makers package it, in /opt
		return filepath.Dir(dir)
	}
	for prefix := dir; prefix != filepath.Dir(prefix); prefix = filepath.Dir(prefix) {
		if _, err := os.Stat(filepath.Join(prefix, "conda-meta")); err == nil {
			return prefix
		}
	}
	return dir
}

// confinedStart is [exec.Cmd.Start] for a program of the viewer, confined like a converter. One that the operator has installed outside the
// system's directories may need files anywhere, and is not. Ours has all its files beside it.
func confinedStart(cmd *exec.Cmd, program, workDir string) (err error) {
	program, _ = filepath.EvalSymlinks(program)
	isOfSystem := strings.HasPrefix(program, "/usr/") || strings.HasPrefix(program, "/opt/libreoffice")
	if !isOfSystem && filepath.Base(program) != PPOCRProgram {
		return cmd.Start()
	}
	var wg sync.WaitGroup
	wg.Go(func() {
		runtime.LockOSThread() // and never unlocked, so the confined thread ends here
		if err = sandbox.Confine(workDir, installation(program), os.Getenv("TESSDATA_PREFIX")); err == nil {
			err = cmd.Start()
		}
	})
	wg.Wait()
	return err
}

func memoryFile() (*os.File, error) {
	fd, err := unix.MemfdCreate("image", unix.MFD_CLOEXEC)
	return os.NewFile(uintptr(fd), "image"), os.NewSyscallError("memfd_create", err)
}
