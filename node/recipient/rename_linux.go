package recipient

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// renamer moves files from the top of a root into its directories with one system call each. [os.Root] opens every directory on the way
// for each file, once to see that the name is free and once to rename.
type renamer struct {
	top, dir *os.File
	dirName  string
}

// rename reports whether the file at the top has got that name in dir. It never replaces a file, and fails on file systems that cannot
// promise that.
func (r *renamer) rename(root *os.Root, from, dir, name string) bool {
	if r.dir == nil || r.dirName != dir {
		r.close()
		top, errTop := root.Open(".")
		opened, errDir := root.Open(dir)
		if r.top, r.dir, r.dirName = top, opened, dir; errors.Join(errTop, errDir) != nil {
			r.close()
			return false
		}
	}
	return unix.Renameat2(int(r.top.Fd()), from, int(r.dir.Fd()), name, unix.RENAME_NOREPLACE) == nil
}

func (r *renamer) close() {
	_, _ = r.top.Close(), r.dir.Close() // nothing was written through them, and they may be nil
	*r = renamer{}
}
