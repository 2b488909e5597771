package itemlist

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"dengbei/node/internal/store/storage"
	"dengbei/registry/inspection/delivery"
	"dengbei/registry/intake"
	"dengbei/registry/item"
)

// Spool holds new lists until they are in a snapshot. A crash loses them, and they are made again.
type Spool struct {
	dir  string
	file *os.File // nil before the first list
	size int64
}

// NewSpool returns an empty spool on the file system of dir.
func NewSpool(dir string) *Spool { return &Spool{dir: dir} }

// Add makes the list of a record, whose files open gives, and returns it as the file at a path of a snapshot.
func (s *Spool) Add(ctx context.Context, path string, origin Origin, rec *intake.Record, open func(path string) (io.ReadCloser, error)) (_ storage.File, err error) {
	if s.file == nil {
		if s.file, err = tempFile(s.dir); err != nil {
			return storage.File{}, err
		}
	}
	out := io.NewOffsetWriter(s.file, s.size)
	w := bufio.NewWriter(out)
	err = describe(ctx, rec, delivery.TreeOf(rec, open), func(it, shown *item.Item) error {
		it.Fonds = origin.fondsOf(it)
		if shown != nil {
			shown.Fonds = it.Fonds
		}
		return item.WriteShown(w, it, shown)
	})
	if err == nil {
		err = w.Flush()
	}
	size, seekErr := out.Seek(0, io.SeekCurrent)
	if err := errors.Join(err, seekErr); err != nil {
		return storage.File{}, fmt.Errorf("list the items: %w", err)
	}
	content := io.NewSectionReader(s.file, s.size, size)
	s.size += size
	return storage.File{Path: path, Content: content}, nil
}

// Close frees the lists.
func (s *Spool) Close() {
	if s.file != nil {
		_ = s.file.Close() // it has no name, so nothing of it is kept
	}
}

// tempFile returns a file without a name, which no crash leaves behind.
func tempFile(dir string) (*os.File, error) {
	f, err := os.CreateTemp(dir, ".tmp-items-*")
	if err != nil {
		return nil, err
	}
	if err := os.Remove(f.Name()); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}
