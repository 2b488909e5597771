//go:build !linux

package intake

import (
	"errors"
	"os"
	"time"
)

// A centre runs on Linux; other systems only describe deliveries and need none of these.

func openBeneath(string, string, int, os.FileMode) (*os.File, error) {
	return nil, errors.ErrUnsupported
}

func setTimes(*os.File, time.Time) error { return errors.ErrUnsupported }

func dropCache(*os.File) {}

func dropCacheOf(*os.File, int64, int64) {}

func lockFile(*os.File) error { return nil }
