package carrier

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
)

// Loaded is a carrier that can be read now. Its description may lie: whoever takes a file from it holds the file to its digest.
type Loaded struct {
	Carrier
	dir string
}

// FindLoaded returns the carriers that are one of these directories, or lie up to two below one: /media has /media/usb/K-2026-001. What
// cannot be read is none.
func FindLoaded(dirs ...string) []Loaded {
	var out []Loaded
	for _, dir := range dirs {
		for _, below := range []string{".", "*", "*/*"} {
			found, _ := filepath.Glob(filepath.Join(dir, below, describing)) // the pattern is right, whatever the directory
			for _, name := range found {
				for _, dir := range WithParts(filepath.Dir(name)) {
					if c, err := describedIn(dir); err == nil && !slices.ContainsFunc(out, func(l Loaded) bool { return l.dir == dir }) {
						out = append(out, Loaded{c, dir})
					}
				}
			}
		}
	}
	return out
}

// Dir returns where the carrier is.
func (l Loaded) Dir() string { return l.dir }

func describedIn(dir string) (c Carrier, err error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return c, err
	}
	defer root.Close()
	b, err := readSmall(root, describing, maxDescription)
	if err != nil {
		return c, err
	}
	return Parse(b)
}

// Open opens a file of the carrier's repository, as a manifest names it, or gives an error matching [fs.ErrNotExist].
func (l Loaded) Open(name string) (*os.File, error) {
	place, err := Place(l.Repository, name)
	if err != nil {
		return nil, errors.Join(fs.ErrNotExist, err)
	}
	root, err := os.OpenRoot(l.dir)
	if err != nil {
		return nil, err
	}
	defer root.Close()
	return openRegular(root, place)
}
