//go:build !windows

package identity

import (
	"fmt"
	"io/fs"
	"os"
)

// checkPrivate returns an error matching [ErrFileMode] if others can open the file.
func checkPrivate(f *os.File, info fs.FileInfo) error {
	if perm := info.Mode().Perm(); perm&0o077 != 0 {
		return fmt.Errorf("read %s: %w: its mode is %04o; run chmod 0600 on it, and find out who could have read it", f.Name(), ErrFileMode, perm)
	}
	return nil
}
