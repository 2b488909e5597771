package restore

import (
	"errors"
	"os"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
	"golang.org/x/text/cases"
	"golang.org/x/text/unicode/norm"

	"dengbei/chunkstore/repository"
)

// folded is equal for names that some file system takes for the same: by case, Unicode form, or dots and spaces at the end.
// Whether the target does so is always found out from the target.
func folded(name string) string {
	return norm.NFC.String(cases.Fold().String(strings.TrimRight(name, ". ")))
}

// claim takes name off the listing. If the target finds something under the name without listing it so, that is either the same
// entry in another spelling, or another entry of the tree, which must not be overwritten.
func (v *visitor) claim(name string, t *repository.Tree) error {
	if v.listing[name] {
		delete(v.listing, name)
		return nil
	}
	if _, found, err := v.stat(name); !found {
		return err
	}
	if v.spellings == nil {
		v.spellings = make(map[string]string)
		for listed := range v.listing {
			if t.Find(listed) == nil {
				v.spellings[folded(listed)] = listed
			}
		}
	}
	listed := v.spellings[folded(name)]
	if !v.listing[listed] {
		return errSameName
	}
	delete(v.listing, listed) // or Options.Delete would remove what is restored
	return nil
}

// hasTwin reports whether the target might take name for that of another entry of t.
func (v *visitor) hasTwin(name string, t *repository.Tree) bool {
	if v.folds == nil {
		v.folds = make(map[string]int, len(t.Nodes))
		for i := range t.Nodes {
			v.folds[folded(t.Nodes[i].Name)]++
		}
	}
	return v.folds[folded(name)] > 1
}

// checkListed gives errSameName unless the directory lists name in this spelling.
func checkListed(dir int, name string) error {
	fd, err := openDirAt(dir, ".")
	if err != nil {
		return err
	}
	f := os.NewFile(uintptr(fd), ".")
	defer f.Close()
	names, err := f.Readdirnames(-1)
	if err == nil && !slices.Contains(names, name) {
		err = errSameName
	}
	return err
}

// checkFree gives errSameName if something is at a name that was free when the restore was planned.
func checkFree(dir int, name string) error {
	_, err := statAt(dir, name)
	switch {
	case err == nil:
		return errSameName
	case errors.Is(err, unix.ENOENT):
		return nil
	}
	return err
}

// sameNameIfExists explains why a name that was free could not be made.
func sameNameIfExists(err error) error {
	if errors.Is(err, unix.EEXIST) {
		return errSameName
	}
	return err
}
