package render

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"time"
)

// workerJob is a worker process from its start to its end.
type workerJob struct {
	MemoryBytes int64
	Background  bool // it has the lowest priority
}

// run returns when the worker has ended. The end of ctx kills it.
func (j workerJob) run(ctx context.Context, std pipes, workDir string) (workerExit, error) {
	if !hasService() {
		return j.runHere(ctx, std, cmp.Or(workDir, os.TempDir()))
	}
	done, err := delegate(ctx, job{Worker: &j}, std)
	return done.Exit, err
}

func (j workerJob) runHere(ctx context.Context, std pipes, workDir string, env ...string) (exit workerExit, _ error) {
	self, err := executable()
	if err != nil {
		return exit, err
	}
	// The worker creates the directory only if it runs LibreOffice.
	tempDir := filepath.Join(workDir, "dengbei-render-"+rand.Text())
	defer os.RemoveAll(tempDir)

	var stderr prefixWriter
	cmd := exec.CommandContext(ctx, self)
	cmd.Args = []string{"dengbei-render"}
	cmd.Env = append(append(programPaths(), workerMark+"="+tempDir, "LANG=C.UTF-8"), env...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = std.in, std.out, &stderr, time.Second
	cmd.Cancel = func() error { killGroup(cmd.Process); return nil }
	isolate(cmd)

	// Linux signals the child when the thread that started it ends, so keep this one.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	if err := cmd.Start(); err != nil {
		return exit, err
	}
	if j.Background {
		lowerPriority(cmd.Process)
	}

	done := make(chan error)
	go func() { done <- cmd.Wait() }()
	for roomBytes := int64(0); ; {
		select {
		case <-done:
			killGroup(cmd.Process) // the programs of a worker that has crashed
			exit.State, exit.Stderr = cmd.ProcessState.String(), string(stderr.text)
			return exit, nil
		case <-time.After(watchInterval(roomBytes)):
			if roomBytes = j.MemoryBytes - memoryOf(cmd.Process.Pid); roomBytes < 0 {
				exit.OverLimit = j.MemoryBytes
				killGroup(cmd.Process)
			}
		}
	}
}

// watchInterval returns when to look again at memory or a disk that has some room left: before a program could have filled it.
func watchInterval(roomBytes int64) time.Duration {
	const bytesPerMillisecond, shortest, longest = 10 << 20, 5, 100
	return time.Duration(min(max(roomBytes/bytesPerMillisecond, shortest), longest)) * time.Millisecond
}

// programPaths returns the variables by which programs are found. The rest of the node's environment may hold passwords.
func programPaths() (env []string) {
	for _, name := range []string{"PATH", "TESSDATA_PREFIX"} {
		if value, ok := os.LookupEnv(name); ok {
			env = append(env, name+"="+value)
		}
	}
	return env
}

// workerExit is how a worker has ended.
type workerExit struct {
	State, Stderr string
	OverLimit     int64 // the limit on memory, if it was killed for exceeding it
}

// blame returns the error of the file that the worker was reading.
func (e workerExit) blame() error {
	switch {
	case e.OverLimit != 0:
		return fmt.Errorf("%w: it needs more than %d MiB of memory", ErrLimit, e.OverLimit>>20)
	case strings.Contains(e.Stderr, "out of memory"), strings.Contains(e.Stderr, "cannot allocate memory"):
		return fmt.Errorf("%w: it needs too much memory", ErrLimit)
	}
	return fmt.Errorf("%w: the render worker crashed (%.100s) %s", ErrDamaged, e.State, e.firstLine())
}

func (e workerExit) firstLine() string {
	line, _, _ := strings.Cut(e.Stderr, "\n")
	return fmt.Sprintf("%.200s", line)
}

// prefixWriter keeps the beginning of what is written to it.
type prefixWriter struct{ text []byte }

func (w *prefixWriter) Write(b []byte) (int, error) {
	w.text = append(w.text, b[:min(len(b), 4096-len(w.text))]...)
	return len(b), nil
}
