//go:build !linux

package render

import (
	"context"
	"fmt"
	"os/exec"
)

// runConfined refuses: only on Linux can a converter be kept from the network.
func runConfined(context.Context, string, int64, string, []string) (outcome, error) {
	return outcome{}, fmt.Errorf("%w: converters run on Linux only", ErrNotInstalled)
}

func confinedOutput(cmd *exec.Cmd, _, _ string) ([]byte, error) { return cmd.Output() }
