package agent

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"dengbei/node/durable"
	"dengbei/registry/intake"
)

// look is what a folder looks like without reading its files.
type look struct {
	mark      string    // changes with every name, size and time in it
	changedAt time.Time // the newest change
	marked    bool      // the marker file is there
	files     int
}

// lookAt walks a folder.
func lookAt(ctx context.Context, folder, marker string) (look, error) {
	var l look
	h := sha256.New()
	err := filepath.WalkDir(folder, func(path string, e fs.DirEntry, err error) error {
		if err == nil {
			err = ctx.Err()
		}
		if err != nil {
			return err
		}
		if !e.IsDir() && intake.IsSystemFile(e.Name()) {
			return nil // it comes when somebody looks into the folder, and changes nothing
		}
		info, err := e.Info()
		if err != nil {
			return err
		}
		at := changedAt(info)
		if at.After(l.changedAt) {
			l.changedAt = at
		}
		if !e.IsDir() {
			l.files++
		}
		name, err := filepath.Rel(folder, path)
		if err != nil {
			return err
		}
		l.marked = l.marked || marker != "" && name == marker && info.Mode().IsRegular()
		fmt.Fprintf(h, "%q %s ", name, info.Mode())
		if !e.IsDir() { // a folder's own size and time say nothing that its entries do not
			h.Write(binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, uint64(info.Size())), uint64(info.ModTime().UnixNano())))
		}
		return nil
	})
	l.mark = hex.EncodeToString(h.Sum(nil))
	return l, err
}

// complete reports whether nobody is still filling the folder.
func (j *Job) complete(l look, now time.Time) bool {
	if j.Marker != "" {
		return l.marked
	}
	return l.files > 0 && now.Sub(l.changedAt) >= j.Unchanged
}

// subfolders returns the folders in a watched one, in the order of their names, and how many other entries lie beside them, which
// nobody hands in. Names that begin with a dot, and what a system makes on its own, are left alone.
func subfolders(watched string) (folders []string, beside int, err error) {
	entries, err := os.ReadDir(watched)
	if err != nil {
		return nil, 0, fmt.Errorf("watched folder: %w", err)
	}
	for _, e := range entries {
		switch {
		case e.Name()[0] == '.', !e.IsDir() && intake.IsSystemFile(e.Name()):
		case e.IsDir():
			folders = append(folders, filepath.Join(watched, e.Name()))
		default:
			beside++
		}
	}
	return folders, beside, nil
}

// syncFiles makes the files in a folder survive power loss, which not every program that wrote them has seen to.
func syncFiles(folder string) error {
	entries, err := os.ReadDir(folder)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if e.IsDir() {
			if err := syncFiles(filepath.Join(folder, e.Name())); err != nil {
				return err
			}
		}
		if !e.Type().IsRegular() {
			continue // links and pipes are refused when the folder is read
		}
		f, err := durable.OpenWhenFree(os.OpenFile, filepath.Join(folder, e.Name()), syncFlag, 0)
		if err == nil {
			err = errors.Join(f.Sync(), f.Close())
		}
		if err != nil {
			return err
		}
	}
	return durable.SyncExportDir(folder)
}

// gone reports whether an error says that something was removed meanwhile.
func gone(err error) bool { return errors.Is(err, fs.ErrNotExist) }
