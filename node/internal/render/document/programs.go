package document

import (
	"context"
	"fmt"
	"os/exec"
	"regexp"
	"time"
)

// programPages is how many times the limit of one page Tesseract or LibreOffice may take.
const programPages = 4

// run runs a program to its end.
func (e *Engine) run(program string, args ...string) error {
	e.cfg.Step((programPages + 1) * e.cfg.Timeout)
	defer e.cfg.Step(e.cfg.Timeout)
	ctx, cancel := context.WithTimeout(context.Background(), programPages*e.cfg.Timeout)
	defer cancel()
	program, err := exec.LookPath(program)
	if err != nil {
		return fmt.Errorf("%w: %w", err, errSetup)
	}
	cmd := e.command(ctx, append([]string{program}, args...)...)
	if err = e.cfg.Start(cmd, program, e.cfg.TempDir); err == nil {
		err = cmd.Wait()
	}
	return programError(cmd, program, err, ctx.Err() != nil)
}

// command prepares a program with its arguments.
func (e *Engine) command(ctx context.Context, args ...string) *exec.Cmd {
	// Go cannot set a child's limits before it runs. The shell can, and it passes the arguments on without reading them.
	limited := fmt.Sprintf(`ulimit -d %d 2>/dev/null; exec "$0" "$@"`, e.cfg.MemoryBytes>>10)
	cmd := exec.CommandContext(ctx, "/bin/sh", append([]string{"-c", limited}, args...)...)
	cmd.Env = append(cmd.Environ(), "OMP_THREAD_LIMIT=1", "HOME="+e.cfg.TempDir, "TMPDIR="+e.cfg.TempDir)
	cmd.Stderr, cmd.WaitDelay = new(complaint), time.Second
	return cmd
}

// complaint keeps the beginning of a program's standard error.
type complaint []byte

func (c *complaint) Write(b []byte) (int, error) {
	*c = append(*c, b[:min(len(b), 600-len(*c))]...)
	return len(b), nil
}

// shortOfMemory matches what Go, C++ and ONNX Runtime say when they reach their limit.
var shortOfMemory = regexp.MustCompile(`out of memory|cannot allocate memory|bad_alloc|Failed to allocate memory`)

// programError blames the file for a program that was late, crashed or ran out of memory, and the machine for any other failure.
func programError(cmd *exec.Cmd, program string, err error, late bool) error {
	switch {
	case err == nil:
		return nil
	case late:
		return fmt.Errorf("%w: %s takes too long", ErrLimit, program)
	case cmd.ProcessState == nil:
		return fmt.Errorf("%w: %w", err, errSetup)
	case shortOfMemory.Match(*cmd.Stderr.(*complaint)):
		return fmt.Errorf("%w: %s needs too much memory", ErrLimit, program)
	case !cmd.ProcessState.Exited():
		return fmt.Errorf("%s: %w", program, err)
	}
	return fmt.Errorf("%s: %s: %w", program, *cmd.Stderr.(*complaint), errSetup)
}
