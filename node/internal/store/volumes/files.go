// Package volumes decides on which volume each of a centre's repositories and held copies lies, opens it there, and moves it.
//
// A volume is the data directory, another directory, or a prefix in an object store. A repository lies on one volume as a whole. Every
// volume but the data directory carries a mark. Without the mark, each operation fails with [ErrUnreachable]: nothing is reported as
// missing, and nothing is written. The same holds for a volume that hangs. One that only takes no writes gives [ErrReadOnly].
package volumes

import (
	"context"
	"fmt"
	"io"

	"dengbei/chunkstore"
	"dengbei/chunkstore/repository"
	"dengbei/node/internal/host/diskspace"
)

// Files is the files of one repository, wherever they lie. Its methods do what those of [chunkstore.Files] do, which implements it.
// Under object lock Erase gives a [LockedError], and the other removals leave the bytes to [Sweep]. See also [Receive].
type Files interface {
	repository.Files
	repository.RangeOpener

	// Dir returns the location as restic's -r takes it. It is for display: it may be no path, and a move changes it.
	Dir() string
	Stat(name chunkstore.Name) (sizeBytes int64, err error)
	Verify(ctx context.Context, name chunkstore.Name) error
	Erase(ctx context.Context, name chunkstore.Name) error
	Quarantine(name chunkstore.Name) error
	Damaged() ([]chunkstore.Entry, error)
	DropDamaged(name chunkstore.Name) error
}

// Incoming is a file being received, as [chunkstore.Incoming] describes it. Commit reads the stored bytes back.
type Incoming interface {
	io.WriteCloser
	Offset() int64
	Commit(ctx context.Context) error
	Discard() error
}

// Receiver is how [Files] other than a [chunkstore.Files] receive a file.
type Receiver interface {
	Receive(name chunkstore.Name, sizeBytes int64, replace bool) (Incoming, error)
}

// Receive starts or resumes the transfer of a file, as [chunkstore.Files.Receive] does, or with replace [chunkstore.Files.Replace].
func Receive(files Files, name chunkstore.Name, sizeBytes int64, replace bool) (Incoming, error) {
	switch f := files.(type) {
	case Receiver:
		return f.Receive(name, sizeBytes, replace)
	case *chunkstore.Files:
		begin := f.Receive
		if replace {
			begin = f.Replace
		}
		in, err := begin(name, sizeBytes)
		if err != nil {
			return nil, err
		}
		return in, nil
	default:
		return nil, fmt.Errorf("receive %s: %s is only for reading", name, files.Dir())
	}
}

// KeepFree returns an error matching [chunkstore.ErrFull] if less than keep bytes are free where path lies.
func KeepFree(path string, keep int64) error {
	if keep <= 0 {
		return nil
	}
	free, err := diskspace.Free(path)
	if err == nil && free < keep {
		err = fmt.Errorf("%w: %d bytes are free, and reserve_bytes keeps %d for the registry", chunkstore.ErrFull, free, keep)
	}
	return err
}
