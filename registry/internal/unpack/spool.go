package unpack

import (
	"io"
	"os"
)

// Limits of a [Spool].
const (
	maxHeldBytes  = 16 << 20
	MaxSpoolBytes = 16 << 30
)

// Spool makes a stream readable at any offset. It holds the first 16 MiB in memory and the rest in a private temporary file, which has no name
// where the system allows that. The zero value is empty. After the last Write, reads may be concurrent.
type Spool struct {
	held []byte
	file *os.File
	size int64
}

// Write appends b. It fails with [ErrLimit] beyond [MaxSpoolBytes], and with an *fs.PathError if the temporary file cannot be written.
func (s *Spool) Write(b []byte) (int, error) {
	if s.size+int64(len(b)) > MaxSpoolBytes {
		return 0, ErrLimit
	}
	n := min(len(b), maxHeldBytes-len(s.held))
	s.held, s.size = append(s.held, b[:n]...), s.size+int64(n)
	if n == len(b) {
		return n, nil
	}
	if s.file == nil {
		f, err := os.CreateTemp("", "dengbei-unpack-")
		if err != nil {
			return n, err
		}
		s.file = f
		_ = os.Remove(f.Name()) // Windows refuses while it is open; Close tries again
	}
	m, err := s.file.Write(b[n:])
	s.size += int64(m)
	return n + m, err
}

// Size returns how many bytes were written.
func (s *Spool) Size() int64 { return s.size }

// ReadAt implements [io.ReaderAt].
func (s *Spool) ReadAt(b []byte, off int64) (n int, err error) {
	if off < 0 {
		return 0, os.ErrInvalid
	}
	if off < int64(len(s.held)) {
		n = copy(b, s.held[off:])
	}
	switch {
	case n == len(b):
		return n, nil
	case s.file == nil:
		return n, io.EOF
	}
	m, err := s.file.ReadAt(b[n:], off+int64(n-len(s.held)))
	return n + m, err
}

// Close empties the spool, which can then be used again.
func (s *Spool) Close() error {
	f := s.file
	s.held, s.file, s.size = s.held[:0], nil, 0
	if f == nil {
		return nil
	}
	err := f.Close()
	_ = os.Remove(f.Name()) // usually gone already
	return err
}
