// Package startup has what the benchmarks do before they measure.
package startup

import (
	"context"
	"flag"
	"os"
)

// InTempDir returns a function that parses the command line into flags, and calls run with a new directory below *parent, which it
// removes afterwards.
func InTempDir[F any](flags *F, parent *string, run func(ctx context.Context, flags *F, dir string) error) func(context.Context) error {
	return func(ctx context.Context) error {
		flag.Parse()
		dir, err := os.MkdirTemp(*parent, "dengbei-bench-")
		if err != nil {
			return err
		}
		defer os.RemoveAll(dir)
		return run(ctx, flags, dir)
	}
}

// Default sets a flag that is 0 to the size of a full run, or to that of a quick one.
func Default[T int | ~int64](value *T, quick bool, fullSize, quickSize T) {
	switch {
	case *value != 0:
	case quick:
		*value = quickSize
	default:
		*value = fullSize
	}
}
