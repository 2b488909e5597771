package volumes

import (
	"errors"
	"fmt"
	"syscall"

	"dengbei/node/rpc"
)

// ErrUnreachable is returned when a volume is not mounted or does not answer. Nothing is known about its files then, so it satisfies
// chunkstore.Unreached.
var ErrUnreachable error = unreachableError{}

type unreachableError struct{}

func (unreachableError) Error() string { return rpc.ErrVolume.Error() }

func (unreachableError) Unwrap() []error { return []error{rpc.ErrVolume, syscall.ENOTCONN} }

// Unreachable returns an [ErrUnreachable] with the text of cause. It wraps no other kind of cause, which may read as "missing" or "too short".
func Unreachable(what string, cause error) error {
	if errors.Is(cause, ErrUnreachable) {
		return fmt.Errorf("%s: %w", what, cause)
	}
	return fmt.Errorf("%w: %s: %v", ErrUnreachable, what, cause)
}

// ErrReadOnly is returned when writes to a volume fail or hang. Its files can still be read.
var ErrReadOnly = fmt.Errorf("%w for writing", rpc.ErrVolume)

func readOnly(name string, cause error) error {
	return fmt.Errorf("%w: %s: %w", ErrReadOnly, name, cause)
}
