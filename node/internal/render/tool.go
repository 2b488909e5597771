package render

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"dengbei/node/internal/render/sandbox"
)

// Cause is why a [Tool] gave no usable result. The values are reasons of the API.
type Cause string

// The causes.
const (
	CauseDiskFull    Cause = "disk_full"
	CauseTempFull    Cause = "temp_full"
	CauseCannotStart Cause = "cannot_start"
	CauseTime        Cause = "time"
	CauseMemory      Cause = "memory"
	CauseGlyph       Cause = "glyph"
	CauseUnembedded  Cause = "unembedded"
	CauseNotPDFA     Cause = "pdfa"
	CauseNoVerdict   Cause = "validator"
)

// ToolError is a failure of a [Tool] whose cause is known. It matches [ErrLimit] for time and memory, and else [ErrConverter].
type ToolError struct {
	Cause  Cause
	Detail string // never a name or content
}

func (e *ToolError) Error() string { return fmt.Sprintf("%v: %s %s", e.Unwrap(), e.Cause, e.Detail) }

func (e *ToolError) Unwrap() error {
	if e.Cause == CauseTime || e.Cause == CauseMemory {
		return ErrLimit
	}
	return ErrConverter
}

// outcome is how a confined program ended.
type outcome struct {
	failed   bool
	diskFull bool   // at some time during the run
	output   string // may quote the document, so it is never shown or stored
}

func (o outcome) says(phrases ...string) bool {
	return slices.ContainsFunc(phrases, func(phrase string) bool { return strings.Contains(o.output, phrase) })
}

// run runs a program within the limits. A full disk is an error whatever the program says: LibreOffice then leaves out pictures and fonts.
func (c Converter) run(ctx context.Context, dir, program string, args []string) (outcome, error) {
	limited, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	ended, err := runConfined(limited, dir, c.MemoryBytes, program, args)
	switch {
	case ctx.Err() != nil:
		return ended, ctx.Err()
	case ended.diskFull:
		return ended, &ToolError{Cause: CauseDiskFull}
	case (err != nil || ended.failed) && limited.Err() != nil:
		return ended, &ToolError{CauseTime, c.Timeout.String()}
	}
	return ended, err
}

// diagnose returns why a tool gave no result, or nil if nothing points to the machine.
func (c Converter) diagnose(ctx context.Context, t Tool, dir, program string, ended outcome) error {
	switch {
	case ended.says("No space left on device", "Disk quota exceeded", "Class:Space", "insufficient free disk space"):
		return &ToolError{Cause: CauseDiskFull}
	case ended.says(sandbox.ShortOfMemory, "VMerror", "bad_alloc", "Cannot allocate memory", "OutOfMemory", "insufficient memory", "failed to map segment", "cannot map zero-fill"):
		return &ToolError{CauseMemory, fmt.Sprintf("%d MiB", c.MemoryBytes>>20)}
	}
	// A start without the document tells a broken installation from a difficult file, and its output may be shown.
	args, home := []string{"--version"}, filepath.Join(dir, "probe")
	if t.isOffice() {
		args = []string{"--headless", "--terminate_after_init"}
	} else if t == Ghostscript {
		args = []string{"-q", "-dBATCH", "-dNODISPLAY"}
	}
	if err := os.Mkdir(home, 0o700); err != nil {
		return err
	}
	probe, err := c.run(ctx, home, program, args)
	if err != nil || !probe.failed {
		return err
	}
	said := strings.Join(strings.Fields(strings.ToValidUTF8(probe.output, "?")), " ")
	return &ToolError{CauseCannotStart, fmt.Sprintf("%s: %.300s", filepath.Base(program), said)}
}
