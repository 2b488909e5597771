package storage

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"sync"
	"syscall"

	"dengbei/chunkstore"
	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/repository"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/intake"
)

// DefaultClass is the protection class of a submission that names none.
const DefaultClass = "standard"

// IsFull reports whether an error is that of a full disk.
func IsFull(err error) bool {
	return errors.Is(err, chunkstore.ErrFull) || errors.Is(err, intake.ErrFull)
}

// IsNotExist also matches what the quarantine says.
func IsNotExist(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, intake.ErrNotFound)
}

// RecordJSON is the content of dengbei/record.json in a bag: what the public log hides about the record, kept in the
// package itself so that a lost catalogue can be rebuilt from it.
type RecordJSON struct {
	Format     string           `json:"format"` // dengbei/record/v1
	Submission string           `json:"submission"`
	Ordinal    int              `json:"ordinal"`
	Registrant string           `json:"registrant"`
	Title      string           `json:"title"`
	Opening    string           `json:"opening,omitempty"`
	Secrecy    string           `json:"secrecy,omitempty"`
	Amends     string           `json:"amends,omitempty"`
	Converts   string           `json:"converts,omitempty"`
	Batch      string           `json:"batch,omitempty"`
	Case       string           `json:"case,omitempty"`
	Agencies   []string         `json:"agencies,omitempty"`
	Metadata   []intake.Element `json:"metadata,omitempty"`
	Report     string           `json:"report"`
	OpenSeed   []byte           `json:"open_seed"`
	HiddenSeed []byte           `json:"hidden_seed,omitempty"`
}

// Encode returns the bytes of the file.
func (r RecordJSON) Encode() ([]byte, error) {
	b, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return nil, fmt.Errorf("record.json: %w", err)
	}
	return append(b, '\n'), nil
}

// ErrAllAnswered is returned when no centre that could have it has what is missing.
var ErrAllAnswered = errors.New("no centre has it")

// RestorePiece is how much content one message carries.
const RestorePiece = 512 << 10

// Unreadable says of what a repository could not read that it is lost, unless nobody can tell: a centre that may have it does not answer, a recovery
// may still bring it, it could not be replaced here, or this machine could not get at it.
func Unreadable(err error) error {
	if errors.Is(err, rpc.ErrAway) || errors.Is(err, rpc.ErrRecovering) || errors.Is(err, ErrUnhealed) || IsFull(err) || chunkstore.Unreached(err) ||
		errors.Is(err, registry.ErrClosed) {
		return err
	}
	return fmt.Errorf("%w: %w", rpc.ErrLost, err)
}

var blobBuffers sync.Pool // of *[]byte

// maxKeptBlobBytes is enough for nearly all blobs. Many files are read at once, and their buffers must not all grow to the largest.
const maxKeptBlobBytes = 4 << 20

// copyContent gives write the content of a file blob by blob, each held to its hash, and returns how much there was. The
// bytes are write's until it returns.
func copyContent(ctx context.Context, repo *repository.Repository, node *repository.Node, write func([]byte) error) (int64, error) {
	var total int64
	buf, _ := blobBuffers.Get().(*[]byte)
	if buf == nil {
		buf = new([]byte)
	}
	defer blobBuffers.Put(buf)
	for _, id := range node.Content {
		b, err := repo.LoadBlob(ctx, repository.DataBlob, id, (*buf)[:0])
		if err != nil {
			return total, Unreadable(err)
		}
		total += int64(len(b))
		if err := write(b); err != nil {
			return total, err
		}
		if cap(b) <= maxKeptBlobBytes {
			*buf = b
		}
	}
	if total != int64(node.SizeBytes) {
		return total, fmt.Errorf("content of %d bytes, the snapshot says %d: %w", total, node.SizeBytes, rpc.ErrLost)
	}
	return total, nil
}

// IsDamaged reports whether err says that a file's bytes are gone, and not only out of reach.
func IsDamaged(err error) bool {
	return errors.Is(err, digest.ErrMismatch) || errors.Is(err, syscall.EIO)
}
