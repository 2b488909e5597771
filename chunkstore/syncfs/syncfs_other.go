//go:build !linux

package syncfs

import "errors"

// Try returns [errors.ErrUnsupported]: only Linux has such a call.
func Try(string) error { return errors.ErrUnsupported }
