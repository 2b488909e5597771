package document

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"time"
)

// programPages is how many times the limit of one page Tesseract or LibreOffice may take.
const programPages = 4

// run runs a program and returns its output.
func (e *Engine) run(program string, stdin []byte, args ...string) ([]byte, error) {
	e.cfg.Step((programPages + 1) * e.cfg.Timeout)
	defer e.cfg.Step(e.cfg.Timeout)
	ctx, cancel := context.WithTimeout(context.Background(), programPages*e.cfg.Timeout)
	defer cancel()
	program, err := exec.LookPath(program)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", err, errSetup)
	}
	// Go cannot set a child's limits before it runs. The shell can, and it passes the arguments on without reading them.
	limited := fmt.Sprintf(`ulimit -d %d 2>/dev/null; exec "$0" "$@"`, e.cfg.MemoryBytes>>10)
	cmd := exec.CommandContext(ctx, "/bin/sh", append([]string{"-c", limited, program}, args...)...)
	cmd.Env = append(cmd.Environ(), "OMP_THREAD_LIMIT=1", "HOME="+e.cfg.TempDir, "TMPDIR="+e.cfg.TempDir)
	cmd.Stdin, cmd.WaitDelay = bytes.NewReader(stdin), time.Second
	out, err := e.cfg.Output(cmd, program, e.cfg.TempDir)
	exit, ran := errors.AsType[*exec.ExitError](err)
	switch {
	case err == nil:
		return out, nil
	case ctx.Err() != nil:
		return nil, fmt.Errorf("%w: %s takes too long", ErrLimit, program)
	case ran && !exit.Exited():
		return nil, fmt.Errorf("%s: %w", program, err)
	case ran:
		return nil, fmt.Errorf("%s: %.200s: %w", program, exit.Stderr, errSetup)
	}
	return nil, fmt.Errorf("%w: %w", err, errSetup)
}
