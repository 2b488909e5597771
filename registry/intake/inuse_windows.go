package intake

import (
	"errors"

	"golang.org/x/sys/windows"
)

// isInUse reports whether another program keeps a file, or a part of it, to itself.
func isInUse(err error) bool {
	return errors.Is(err, windows.ERROR_SHARING_VIOLATION) || errors.Is(err, windows.ERROR_LOCK_VIOLATION)
}
