package storage

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"dengbei/chunkstore"
)

// markRepository marks the directory of a repository as a node's, so that people's commands leave it alone. Where nothing
// can be written it goes without: reading and serving must not end for that, and it is marked when it is opened next.
func markRepository(files *chunkstore.Files, o chunkstore.Owner) error {
	err := chunkstore.MarkOwned(files.Dir(), o)
	if sheet, _ := os.ReadFile(filepath.Join(files.Dir(), "README.txt")); err == nil && !bytes.Equal(sheet, chunkstore.Sheet()) {
		err = chunkstore.WriteSheet(files.Dir()) // it is damaged, or of an earlier release
	}
	if err == nil || errors.Is(err, chunkstore.ErrFull) || errors.Is(err, syscall.EROFS) {
		return nil
	}
	return fmt.Errorf("repository %s: %w", o.Repository, err)
}
