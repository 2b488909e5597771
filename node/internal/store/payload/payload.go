// Package payload opens one file of a record for random access, whether the record is in the quarantine or in a repository.
//
// A member of a container, or a document inside an encapsulated package, has the path of its container, a slash and its own. Of a stored
// record only the file's chunks are read, and for a member those of its container's directory. The package does not decide who may read.
package payload

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"

	"dengbei/registry/inspection/delivery"
	"dengbei/registry/intake"
)

var (
	// ErrTooLarge is returned for a member that would have to be unpacked and is larger than [Files.MaxUnpackedBytes].
	ErrTooLarge = errors.New("the file is too large to be unpacked")
	// ErrDamaged is returned for a member that cannot be unpacked although its container can be read.
	ErrDamaged = errors.New("the file is damaged in its container")
)

const (
	maxNesting       = 3        // containers around a file
	maxInMemoryBytes = 16 << 20 // of an unpacked member; a larger one goes into a temporary file
)

// File is an open file.
type File struct {
	*io.SectionReader
	closer io.Closer // nil if there is nothing to close
}

// Close closes the file.
func (f *File) Close() error {
	if f.closer == nil {
		return nil
	}
	return f.closer.Close()
}

// Files are those of one record. One goroutine at a time may use them.
type Files struct {
	// MaxUnpackedBytes bounds a compressed member. 0 means no limit.
	MaxUnpackedBytes int64

	ctx     context.Context
	tempDir string
	open    func(name string) (*File, error) // fs.ErrNotExist for a folder too
	inner   *container                       // the last one that was used

	earlierNames bool // see [delivery.Tree.EarlierNames]
}

// container is an open file with files inside it.
type container struct {
	*Files
	name string
	file *File
	end  io.Closer
}

// Open opens a file by its path, or returns an error matching [fs.ErrNotExist]. A member can be read until a file of another container is
// opened.
func (f *Files) Open(name string) (*File, error) {
	file, err := f.openWithin(name, maxNesting)
	if err != nil {
		return nil, fmt.Errorf("%q: %w", name, err)
	}
	return file, nil
}

func (f *Files) openWithin(name string, nesting int) (*File, error) {
	if intake.CheckPath(name) != nil {
		return nil, fs.ErrNotExist
	}
	for i, c := range name {
		if c != '/' || path.Ext(name[:i]) == "" || nesting == 0 {
			continue
		}
		if f.inner == nil || f.inner.name != name[:i] {
			outer, err := f.open(name[:i])
			if errors.Is(err, fs.ErrNotExist) { // a folder with a dot in its name
				continue
			}
			if err == nil {
				err = f.enter(name[:i], outer)
			}
			if err != nil {
				return nil, err
			}
		}
		return f.inner.openWithin(name[i+1:], nesting-1)
	}
	return f.open(name)
}

// enter makes a file the open container.
func (f *Files) enter(name string, outer *File) error {
	if err := f.Close(); err != nil {
		return errors.Join(err, outer.Close())
	}
	tree := delivery.Tree{
		Files: []intake.File{{Path: name, SizeBytes: outer.Size()}},
		Open: func(string) (io.ReadCloser, error) {
			return &File{SectionReader: io.NewSectionReader(outer, 0, outer.Size())}, nil
		},
		EarlierNames: f.earlierNames,
	}
	members, end, err := delivery.Inside(f.ctx, tree, "")
	if err != nil {
		return errors.Join(err, outer.Close())
	}
	inner := &Files{MaxUnpackedBytes: f.MaxUnpackedBytes, ctx: f.ctx, tempDir: f.tempDir, earlierNames: f.earlierNames}
	if members.Open == nil {
		inner.open = func(member string) (*File, error) { return f.embedded(tree, name+"/"+member) }
	} else {
		sizes := make(map[string]int64, len(members.Files))
		for _, m := range members.Files {
			sizes[m.Path] = m.SizeBytes
		}
		inner.open = func(member string) (*File, error) {
			size, ok := sizes[member]
			if !ok {
				return nil, fs.ErrNotExist
			}
			return f.unpack(size, func() (io.ReadCloser, error) { return members.Open(member) })
		}
	}
	f.inner = &container{Files: inner, name: name, file: outer, end: end}
	return nil
}

// embedded opens a document inside an encapsulated package.
func (f *Files) embedded(tree delivery.Tree, name string) (file *File, err error) {
	err = delivery.Documents(f.ctx, tree, func(d delivery.Embedded) (err error) {
		if d.Path != name {
			return nil
		}
		if file, err = f.unpack(d.SizeBytes, d.Open); err == nil {
			return fs.SkipAll
		}
		return err
	})
	switch {
	case file != nil:
		return file, nil
	case err == nil:
		return nil, fs.ErrNotExist
	}
	return nil, err
}

// unpack gives random access to a member.
func (f *Files) unpack(size int64, open func() (io.ReadCloser, error)) (*File, error) {
	member, err := open()
	if err != nil {
		return nil, blame(err)
	}
	if at, ok := member.(io.ReaderAt); ok {
		return &File{io.NewSectionReader(at, 0, size), member}, nil
	}
	defer member.Close()
	if f.MaxUnpackedBytes > 0 && size > f.MaxUnpackedBytes {
		return nil, fmt.Errorf("%w: more than %d MiB", ErrTooLarge, f.MaxUnpackedBytes>>20)
	}
	if size <= maxInMemoryBytes {
		b := bytes.NewBuffer(make([]byte, 0, size+bytes.MinRead))
		if err := copyAll(b, member, size); err != nil {
			return nil, err
		}
		return &File{SectionReader: io.NewSectionReader(bytes.NewReader(b.Bytes()), 0, size)}, nil
	}
	temp, err := os.CreateTemp(f.tempDir, "unpacked-")
	if err != nil {
		return nil, err
	}
	// Without a name the content is gone after a crash.
	if err = os.Remove(temp.Name()); err == nil {
		err = copyAll(temp, member, size)
	}
	if err != nil {
		return nil, errors.Join(err, temp.Close())
	}
	return &File{io.NewSectionReader(temp, 0, size), temp}, nil
}

// copyAll reads to the end, where a ZIP file's checksum is compared.
func copyAll(dst io.Writer, src io.Reader, size int64) error {
	n, err := io.Copy(dst, io.LimitReader(src, size+1))
	if err == nil && n != size {
		err = fmt.Errorf("it has another size than the %d bytes that its container states", size)
	}
	return blame(err)
}

// blame marks an error as damage unless it comes from a disk or a repository.
func blame(err error) error {
	if _, ok := errors.AsType[*fs.PathError](err); ok || err == nil || errors.Is(err, context.Canceled) {
		return err
	}
	return fmt.Errorf("%w: %w", ErrDamaged, err)
}

// Close closes the container that is open, if any.
func (f *Files) Close() error {
	c := f.inner
	if c == nil {
		return nil
	}
	f.inner = nil
	return errors.Join(c.Close(), c.end.Close(), c.file.Close())
}
