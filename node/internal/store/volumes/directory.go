package volumes

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"dengbei/chunkstore"
	"dengbei/node/durable"
	"dengbei/node/internal/host/diskspace"
	"dengbei/replication/manifest"
)

// directory is a [Backend] in a file system.
type directory struct {
	root string
	disk chunkstore.Disk
}

// mountedDisk makes no directory at or just below the top of a volume. Those exist while it is mounted, so a write that races with an
// unmount fails and leaves the mount point empty.
type mountedDisk struct {
	chunkstore.LocalDisk
	root string
}

func (d mountedDisk) Mkdir(path string, perm fs.FileMode) error {
	if !strings.HasPrefix(filepath.Dir(path), d.root+string(filepath.Separator)) {
		return Unreachable(d.root, fmt.Errorf("%s is missing", path))
	}
	return d.LocalDisk.Mkdir(path, perm)
}

func (d directory) ReadMark(context.Context) ([]byte, error) {
	return os.ReadFile(filepath.Join(d.root, MarkName))
}

func (d directory) WriteMark(_ context.Context, mark []byte) error {
	if _, err := os.Stat(d.root); errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("directory %s does not exist: create it, and mount the disk there", d.root)
	}
	for _, dir := range []string{OwnDir, HeldDir} {
		if err := os.Mkdir(filepath.Join(d.root, dir), 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
	}
	return durable.WriteFile(filepath.Join(d.root, MarkName), mark, 0o600, true)
}

// trialName is the file of a trial write. It stays, since a creation that hangs would lock its directory against readers.
const trialName = ".write-test"

func (d directory) TryWrite(context.Context) error {
	path := filepath.Join(d.root, OwnDir) + "/../" + trialName // by way of a directory that a bare mount point lacks
	file, err := d.disk.OpenFile(path, os.O_WRONLY|syscall.O_NOFOLLOW, 0)
	if errors.Is(err, fs.ErrNotExist) {
		file, err = d.disk.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	}
	if err == nil {
		if _, err = file.Write([]byte(trialName)); err == nil {
			err = file.Sync()
		}
		err = errors.Join(err, file.Close())
	}
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		return chunkstore.ErrFull
	}
	return err
}

// openUnchanged opens a repository without writing to it.
func (d directory) openUnchanged(o chunkstore.Owner) (Files, error) {
	disk := &openingDisk{Disk: d.disk}
	files, err := chunkstore.OpenOn(disk, filepath.Join(d.root, Path(o)))
	disk.opened = true
	return files, err
}

// openingDisk removes nothing until its repository is open.
type openingDisk struct {
	chunkstore.Disk
	opened bool
}

func (d *openingDisk) Remove(path string) error {
	if !d.opened {
		return ErrReadOnly
	}
	return d.Disk.Remove(path)
}

func (d directory) Open(_ context.Context, o chunkstore.Owner, create bool) (Files, error) {
	dir := filepath.Join(d.root, Path(o))
	var files *chunkstore.Files
	var err error
	if create {
		files, err = chunkstore.CreateOn(d.disk, dir)
	}
	if !create || errors.Is(err, chunkstore.ErrExists) {
		files, err = chunkstore.OpenOn(d.disk, dir)

		// Its config is left, and the folder of its packs is gone.
		if create && errors.Is(err, chunkstore.ErrNotRepository) && d.disk.Mkdir(filepath.Join(dir, "data"), 0o700) == nil {
			if err = d.disk.SyncDir(dir); err == nil {
				files, err = chunkstore.OpenOn(d.disk, dir)
			}
		}
	}
	if err != nil {
		return nil, err
	}
	return files, markRepository(dir, o)
}

// markRepository marks the directory of a repository as a node's, so that people's commands leave it alone. Where nothing
// can be written it goes without: reading and serving must not end for that, and it is marked when it is opened next.
func markRepository(dir string, o chunkstore.Owner) error {
	err := chunkstore.MarkOwned(dir, o)
	if sheet, _ := os.ReadFile(filepath.Join(dir, "README.txt")); err == nil && !bytes.Equal(sheet, chunkstore.Sheet()) {
		err = chunkstore.WriteSheet(dir) // it is damaged, or of an earlier release
	}
	if errors.Is(err, chunkstore.ErrFull) || errors.Is(err, syscall.EROFS) {
		return nil
	}
	return err
}

func (d directory) Remove(_ context.Context, o chunkstore.Owner) error {
	dir := filepath.Join(d.root, Path(o))
	err := os.Remove(filepath.Join(dir, "config"))
	if err == nil {
		err = durable.SyncDir(dir)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	// Entry by entry, because dir may be a link to another disk.
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, e := range entries {
		err = errors.Join(err, os.RemoveAll(filepath.Join(dir, e.Name())))
	}
	if err == nil {
		err = os.Remove(dir)
	}
	if err != nil {
		return err
	}
	return durable.SyncDir(filepath.Dir(dir))
}

func (d directory) List(context.Context) (all []Found, err error) {
	for _, dir := range []string{OwnDir, HeldDir} {
		entries, err := os.ReadDir(filepath.Join(d.root, dir))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		for _, e := range entries {
			path := filepath.Join(d.root, dir, e.Name())
			if _, err := os.Stat(filepath.Join(path, "data")); err != nil || manifest.CheckRepository(e.Name()) != nil {
				continue
			}
			_, err := os.Stat(filepath.Join(path, "config"))
			all = append(all, Found{OwnerOf(e.Name(), dir == HeldDir), err == nil})
		}
	}
	return all, nil
}

func (d directory) Space(dir string) (Space, error) {
	path := filepath.Join(d.root, dir) // it may be a disk of its own
	var file syscall.Stat_t
	err := syscall.Stat(path, &file)
	if errors.Is(err, fs.ErrNotExist) && dir != "" {
		return d.Space("")
	}
	if err != nil {
		return Space{}, fmt.Errorf("free space at %s: %w", path, err)
	}

	usage, err := diskspace.Of(path)
	return Space{FreeBytes: usage.FreeBytes, UsedBytes: usage.UsedBytes, Device: uint64(file.Dev)}, err
}

func (directory) Recount(context.Context) error { return nil }

func (directory) LockDays(context.Context) (uint32, error) { return 0, nil }
