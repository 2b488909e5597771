//go:build !linux

package durable

import "errors"

// TrySyncfs returns [errors.ErrUnsupported]: only Linux has such a call.
func TrySyncfs(string) error { return errors.ErrUnsupported }
