//go:build !windows

package acl

import "os"

// Protect does nothing here: files are created with private modes.
func Protect(string) error { return nil }

// Protected is always true here, as [Protect] has nothing to do.
func Protected(string) bool { return true }

// ProtectTree does nothing here: a private directory hides all that is in it.
func ProtectTree(string) error { return nil }

// OtherWriters names who can change a file, or replace what is in a directory, besides its owner.
func OtherWriters(path string) (names []string, _ error) {
	info, err := os.Stat(path)
	if err != nil || info.IsDir() && info.Mode()&os.ModeSticky != 0 {
		return nil, err
	}
	if info.Mode()&0o020 != 0 {
		names = append(names, "g+w")
	}
	if info.Mode()&0o002 != 0 {
		names = append(names, "o+w")
	}
	return names, nil
}
