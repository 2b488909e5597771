//go:build !linux

package intake

import (
	"os"
	"time"
)

func setDistantTime(*os.Root, string, time.Time) error { return nil }
