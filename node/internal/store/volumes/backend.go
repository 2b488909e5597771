package volumes

import (
	"context"
	"path"
	"strings"

	"dengbei/chunkstore"
	"dengbei/node/config"
)

// MarkName is the file at the top of a volume that says which volume it is.
const MarkName = "dengbei-volume.json"

// The two directories of a volume.
const (
	OwnDir  = "repositories"
	HeldDir = "held"
)

// Backend is the storage behind one volume. Its methods may be called concurrently.
type Backend interface {
	// ReadMark returns the file [MarkName], or an error matching fs.ErrNotExist.
	ReadMark(ctx context.Context) ([]byte, error)
	// WriteMark prepares an unused volume, durably.
	WriteMark(ctx context.Context, mark []byte) error
	// TryWrite stores a few bytes durably, outside all repositories. A full volume gives [chunkstore.ErrFull].
	TryWrite(ctx context.Context) error
	// Open opens a repository. Without create, one that is not there gives [chunkstore.ErrNotRepository].
	Open(ctx context.Context, o chunkstore.Owner, create bool) (Files, error)
	// Remove deletes a repository with all that belongs to it, the config first. One that is not there is no error. It may give a
	// [LockedError].
	Remove(ctx context.Context, o chunkstore.Owner) error
	// List returns the repositories that are there.
	List(ctx context.Context) ([]Found, error)
	// Space returns the size of the storage behind dir, which is [OwnDir], [HeldDir] or empty for the volume's top. It is quick.
	Space(dir string) (Space, error)
	// Recount corrects what Space returns, which may take long.
	Recount(ctx context.Context) error
	// LockDays returns for how long object lock keeps each new file; 0 if it does not, or if the store does not tell.
	LockDays(ctx context.Context) (uint32, error)
}

// Found is a repository that a [Backend] has.
type Found struct {
	chunkstore.Owner
	HasConfig bool // neither an unfinished move nor an unfinished removal leaves one
}

// Space is the size of a volume.
type Space struct {
	FreeBytes, UsedBytes int64
	Device               uint64 // of a file system, which volumes may share; 0 for a bucket
}

// OpenBucket returns the backend of a volume in an object store without contacting it. Files wait in the directory spool until they are
// uploaded. usedBytes is the last known usage. Requests end with ctx.
type OpenBucket func(ctx context.Context, v config.Volume, spool string, usedBytes int64) (Backend, error)

// Path returns where a repository lies below the top of a volume.
func Path(o chunkstore.Owner) string { return path.Join(dirOf(o), o.Repository) }

func dirOf(o chunkstore.Owner) string {
	if o.Held {
		return HeldDir
	}
	return OwnDir
}

// OwnerOf describes a repository by its ID, which begins with the code of its centre.
func OwnerOf(id string, held bool) chunkstore.Owner {
	centre, _, _ := strings.Cut(id, "-")
	return chunkstore.Owner{Repository: id, Centre: centre, Held: held}
}
