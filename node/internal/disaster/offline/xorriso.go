package offline

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"dengbei/node/internal/host/call"
)

// xorrisoAttempts is how often xorriso is run if it crashes, as 1.5.4 rarely does on sound input. A retry is safe, because every
// image is read back.
const xorrisoAttempts = 3

var errCrashed = errors.New("it crashed")

// xorriso runs the program in a directory, where it creates the file or folder named output.
func xorriso(ctx context.Context, dir, output string, args ...string) (err error) {
	for range xorrisoAttempts {
		if err := os.RemoveAll(filepath.Join(dir, output)); err != nil {
			return err
		}
		if err = runXorriso(ctx, dir, args); !errors.Is(err, errCrashed) {
			return err
		}
	}
	return err
}

// runXorriso makes one attempt. Names are UTF-8, whatever the service's locale.
func runXorriso(ctx context.Context, dir string, args []string) error {
	cmd := exec.CommandContext(ctx, "xorriso", append([]string{"-no_rc", "-report_about", "SORRY", "-local_charset", "UTF-8", "-charset", "UTF-8"}, args...)...)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if err == nil {
		return nil
	}

	// xorriso catches most signals, names them, and exits as after any other failure.
	said := strings.Join(strings.Fields(string(out)), " ")
	exit, ran := errors.AsType[*exec.ExitError](err)
	if ran && ctx.Err() == nil && (!exit.Exited() || strings.Contains(said, "UNIX-SIGNAL:")) {
		err = fmt.Errorf("%w: %w", errCrashed, err)
	}
	return fmt.Errorf("xorriso: %w: %s", err, call.Clip(said, 1000))
}
