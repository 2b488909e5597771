// Package datadisk tells a directory whose disk is not mounted from a new one. It goes by /etc/fstab, and by a note that a centre leaves
// on the system disk. It never writes to the directory.
package datadisk

import (
	"errors"
	"io/fs"
	"os"
	"strings"

	"dengbei/node/status/message"
)

// EmptyError is about an empty directory of which nothing is known: it may be a new centre's.
type EmptyError struct{ *message.Message }

// Check says why a centre's directory is empty or missing. It returns nil if it is neither.
func Check(dir string) error {
	if err := CheckNew(dir); err != nil {
		return err
	}
	if empty, _ := isEmpty(dir); !empty {
		return nil
	}

	if centre := FormerCentre(dir); centre != "" {
		return message.New("data_disk.emptied", "path", dir, "centre", centre)
	}
	return EmptyError{message.New("data_disk.empty", "path", dir)}
}

// CheckNew is [CheckMounted] for a directory without data. One with data passes, so an outdated line in fstab stops no centre.
func CheckNew(dir string) error {
	if empty, err := isEmpty(dir); !empty && err == nil {
		return nil
	}
	return CheckMounted(dir)
}

// CheckMounted returns an error if dir is known to belong on a disk that is not mounted.
func CheckMounted(dir string) error {
	if table, err := os.ReadFile(fstab); err == nil {
		if point := unmountedIn(string(table), resolve(dir)); point != "" {
			return message.New("data_disk.in_fstab", "path", dir, "mount", point)
		}
	}

	if n, file := readNote(dir); n.MountPoint != "" && isUnmounted(n.MountPoint) {
		return message.New("data_disk.unmounted", "path", dir, "mount", n.MountPoint, "centre", n.Centre, "note", file)
	}
	return nil
}

// isEmpty ignores hidden files, since the packaged service's directory is also its user's home.
func isEmpty(dir string) (bool, error) {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false, err
	}
	for _, e := range entries {
		if e.Name() != "lost+found" && !strings.HasPrefix(e.Name(), ".") {
			return false, nil
		}
	}
	return true, nil
}
