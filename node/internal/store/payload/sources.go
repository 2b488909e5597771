package payload

import (
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"path"
	"syscall"

	"dengbei/chunkstore/repository"
	"dengbei/chunkstore/restore"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/internal/store/storedbag"
	"dengbei/registry"
	"dengbei/registry/intake"
)

// maxFolders bounds the folders of a stored record that are kept in memory.
const maxFolders = 64

// Stored returns the files of a registered record. They can be read until ctx ends. Large members are unpacked below tempDir.
func (f *Folders) Stored(ctx context.Context, bag *storedbag.RegisteredBag, tempDir string) *Files {
	s := &stored{ctx: ctx, bag: bag, long: f, folders: map[string]*repository.Tree{}}
	return &Files{ctx: ctx, tempDir: tempDir, open: s.open, earlierNames: bag.Hidden.HasEarlierRules()}
}

type stored struct {
	ctx     context.Context
	bag     *storedbag.RegisteredBag
	long    *Folders
	folders map[string]*repository.Tree // by path in the bag

	destroyed map[string]bool // nil until a file is not found
}

func (s *stored) open(name string) (*File, error) {
	path := storedbag.PayloadDir + intake.StoredPath(name)
	node, err := s.node(path)
	if errors.Is(err, fs.ErrNotExist) {
		err = s.whyAbsent(path)
	}
	if err != nil {
		return nil, err
	}
	if node.Type != repository.TypeFile {
		return nil, fs.ErrNotExist
	}
	f := restore.OpenNode(s.ctx, s.bag.Check.Repo, node)
	return &File{io.NewSectionReader(chunks{f}, 0, int64(node.SizeBytes)), f}, nil
}

// whyAbsent tells a file that was destroyed by order from one that the record never had.
func (s *stored) whyAbsent(path string) (err error) {
	if s.destroyed == nil {
		if s.destroyed, err = s.bag.Destroyed(s.ctx); err != nil {
			return newReadError(err)
		}
	}
	if s.destroyed[path] {
		return registry.ErrItemDestroyed
	}
	return fs.ErrNotExist
}

func (s *stored) node(name string) (*repository.Node, error) {
	folder, err := s.folder(path.Dir(name))
	if err != nil {
		return nil, err
	}
	if node := folder.Find(path.Base(name)); node != nil {
		return node, nil
	}
	return nil, fs.ErrNotExist
}

func (s *stored) folder(name string) (*repository.Tree, error) {
	if tree := s.folders[name]; tree != nil {
		return tree, nil
	}
	id := s.bag.Root
	if name != "." {
		node, err := s.node(name)
		if err != nil {
			return nil, err
		}
		if node.Subtree == nil {
			return nil, fs.ErrNotExist
		}
		id = *node.Subtree
	}
	tree, err := s.long.load(s.ctx, s.bag.Check.Repo, id)
	if err != nil {
		return nil, newReadError(err)
	}
	if len(s.folders) == maxFolders {
		clear(s.folders)
	}
	s.folders[name] = tree
	return tree, nil
}

// chunks reads a stored file.
type chunks struct{ file *restore.File }

func (c chunks) ReadAt(b []byte, offset int64) (int, error) {
	n, err := c.file.ReadAt(b, offset)
	if err != nil && err != io.EOF {
		// The readers of containers take any other kind of error for a damaged container.
		err = &fs.PathError{Op: "read", Path: c.file.Node.Name, Err: newReadError(err)}
	}
	return n, err
}

// readError is a failure of the repository. It never matches fs.ErrNotExist: a lost pack does not mean that the record has no such file.
type readError struct{ err error }

func newReadError(err error) error {
	if errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	return readError{filestore.Unreadable(err)}
}

func (e readError) Error() string        { return e.err.Error() }
func (e readError) Is(target error) bool { return target != fs.ErrNotExist && errors.Is(e.err, target) }

// QuarantinedFile is an open file of a submission.
type QuarantinedFile interface {
	io.ReadSeekCloser
	io.ReaderAt
}

// Quarantined returns the files of a submission's record, which open gives. Large members are unpacked below tempDir.
func Quarantined(ctx context.Context, open func(name string) (QuarantinedFile, error), tempDir string) *Files {
	return &Files{ctx: ctx, tempDir: tempDir, open: func(name string) (*File, error) {
		f, err := open(name)
		if errors.Is(err, intake.ErrNotFound) || errors.Is(err, syscall.ENOTDIR) {
			err = fs.ErrNotExist
		}
		if err != nil {
			return nil, err
		}
		if onDisk, ok := f.(fs.File); ok {
			if info, err := onDisk.Stat(); err != nil || !info.Mode().IsRegular() {
				return nil, errors.Join(cmp.Or(err, fs.ErrNotExist), f.Close())
			}
		}
		size, err := f.Seek(0, io.SeekEnd)
		if err != nil {
			return nil, errors.Join(err, f.Close())
		}
		return &File{io.NewSectionReader(f, 0, size), f}, nil
	}}
}
