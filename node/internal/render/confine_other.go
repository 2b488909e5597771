//go:build !linux

package render

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
)

// runConfined refuses: only on Linux can a converter be kept from the network.
func runConfined(context.Context, string, int64, string, []string) (outcome, error) {
	return outcome{}, fmt.Errorf("%w: converters run on Linux only", ErrNotInstalled)
}

func confinedStart(cmd *exec.Cmd, _, _ string) error { return cmd.Start() }

func memoryFile() (*os.File, error) { return nil, errors.New("OCR runs on Linux only") }

func delegate(context.Context, job, pipes) (report, error) { return report{}, ErrUnavailable }
