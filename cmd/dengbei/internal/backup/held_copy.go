package backup

import (
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"dengbei/replication/carrier"
	"dengbei/replication/manifest"
)

// A holder's copy is the folder of one repository below held/, as the holder's staff have copied it to a drive. It has no list of its
// files, but each is named by its digest.

func isHeldCopy(dir string) bool {
	config, errConfig := os.Stat(filepath.Join(dir, "config"))
	packs, errPacks := os.Stat(filepath.Join(dir, "data"))
	return errConfig == nil && errPacks == nil && config.Mode().IsRegular() && packs.IsDir()
}

// withHeldCopies replaces each directory that has holders' copies, directly or below held/, by these.
func withHeldCopies(dirs []string) (all []string) {
	for _, dir := range dirs {
		var copies []string
		for _, parent := range []string{dir, filepath.Join(dir, "held")} {
			entries, _ := os.ReadDir(parent) // opening dir as a carrier reports the error
			for _, e := range entries {
				copies = append(copies, filepath.Join(parent, e.Name()))
			}
		}

		if copies = slices.DeleteFunc(copies, func(c string) bool { return !isHeldCopy(c) }); len(copies) == 0 {
			copies = []string{dir}
		}
		all = append(all, copies...)
	}
	return all
}

// heldCopy lists a holder's copy. The registry has its config and keys, and its manifests come over the line.
func heldCopy(dir string) medium {
	if absolute, err := filepath.Abs(dir); err == nil {
		dir = absolute
	}
	places := map[string]string{} // by name in a manifest
	m := medium{
		number: filepath.Base(dir), repository: filepath.Base(dir),
		open: func(f carrier.Content) (io.ReadCloser, error) { return os.Open(places[f.Name]) },
	}

	for _, kind := range []string{"index", "snapshots", "data"} {
		_ = filepath.WalkDir(filepath.Join(dir, kind), func(place string, e fs.DirEntry, err error) error { // errors go to m.faults
			var info fs.FileInfo
			if err == nil {
				info, err = e.Info()
			}
			if err != nil {
				m.faults = append(m.faults, fmt.Sprintf("%s: %v", place, err))
				return nil
			}

			name := kind + "/" + e.Name()
			if sum, err := manifest.ParseName(name); err == nil && info.Mode().IsRegular() { // others are the drive's own files
				places[name] = place
				m.files = append(m.files, carrier.Content{File: manifest.File{Name: name, SizeBytes: info.Size(), SHA256: sum}})
			}
			return nil
		})
	}
	return m
}
