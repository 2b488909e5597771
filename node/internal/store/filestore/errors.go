package filestore

import (
	"errors"
	"fmt"
	"syscall"

	"dengbei/chunkstore"
	"dengbei/chunkstore/digest"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/intake"
)

// ErrUnhealed is matched when something here keeps a file from being replaced: other centres may well have it.
var ErrUnhealed = errors.New("this centre cannot put a sound copy in its place")

// IsFull reports whether an error is that of a full disk.
func IsFull(err error) bool {
	return errors.Is(err, chunkstore.ErrFull) || errors.Is(err, intake.ErrFull)
}

// IsDamaged reports whether err says that a file's bytes are gone, and not only out of reach.
func IsDamaged(err error) bool {
	return errors.Is(err, digest.ErrMismatch) || errors.Is(err, syscall.EIO)
}

// Unreadable says of what a repository could not read that it is lost, unless nobody can tell: a centre that may have it does not answer, a recovery
// may still bring it, it could not be replaced here, or this machine could not get at it.
func Unreadable(err error) error {
	if errors.Is(err, rpc.ErrAway) || errors.Is(err, rpc.ErrRecovering) || errors.Is(err, ErrUnhealed) || IsFull(err) || chunkstore.Unreached(err) ||
		errors.Is(err, registry.ErrClosed) {
		return err
	}
	return fmt.Errorf("%w: %w", rpc.ErrLost, err)
}
