package unpack

import (
	"archive/zip"
	"bytes"
	"compress/bzip2"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
)

// ZIP methods beside store and deflate (APPNOTE 4.4.5).
const (
	zipDeflate64 = 9 // Windows Explorer uses it for large files
	zipBzip2     = 12
)

// RegisterMethods lets z open every method that [HasMethod] reports.
func RegisterMethods(z *zip.Reader) {
	z.RegisterDecompressor(zipDeflate64, func(r io.Reader) io.ReadCloser { return io.NopCloser(newDeflate64(r)) })
	z.RegisterDecompressor(zipBzip2, func(r io.Reader) io.ReadCloser { return io.NopCloser(bzip2.NewReader(r)) })
}

// HasMethod reports whether a ZIP compression method can be read.
func HasMethod(method uint16) bool {
	return method == zip.Store || method == zip.Deflate || method == zipDeflate64 || method == zipBzip2
}

// maxZipDirectoryBytes bounds the directory of a ZIP file, which is held in memory.
const maxZipDirectoryBytes = 128 << 20

// ErrNoDirectory is returned for a ZIP file that lacks its end.
var ErrNoDirectory = fmt.Errorf("%w", zip.ErrFormat)

// ErrRead is returned when the end of a ZIP file cannot be read, which says nothing about its content.
var ErrRead = errors.New("read the ZIP file")

// OpenZip reads the directory of a ZIP file, which may have other bytes before it. Beyond its limits it returns [ErrLimit].
func OpenZip(at io.ReaderAt, size int64) (*zip.Reader, error) {
	at = io.NewSectionReader(at, 0, size) // an offset outside the file is damage, not a failing disk
	switch entries, found, err := zipEntries(at, size); {
	case err != nil:
		return nil, fmt.Errorf("%w: %w", ErrRead, err)
	case !found:
		return nil, ErrNoDirectory
	case entries > MaxMembers:
		return nil, ErrLimit
	}
	// A reader goes on as long as headers follow each other, whatever the file says of their number.
	limited := &zipDirectory{Limited: Limited{At: at, Left: maxZipDirectoryBytes}}
	z, err := zip.NewReader(limited, size)
	if limited.Left < 0 || z != nil && len(z.File) > MaxMembers {
		return nil, ErrLimit
	}
	if err != nil && !errors.Is(err, zip.ErrInsecurePath) { // callers check names
		return nil, err
	}
	limited.Left = math.MaxInt64
	RegisterMethods(z)
	return z, nil
}

// zipDirectory also ends the reading at too many headers, each of which takes several times its size in memory.
type zipDirectory struct {
	Limited
	headers int
}

// ReadAt implements [io.ReaderAt].
func (d *zipDirectory) ReadAt(b []byte, off int64) (int, error) {
	const readTwice = 2_000 // in the search for the directory's end
	n, err := d.Limited.ReadAt(b, off)
	if d.Left != math.MaxInt64 {
		if d.headers += bytes.Count(b[:n], []byte("PK\x01\x02")); d.headers > MaxMembers+readTwice {
			d.Left = -1
		}
	}
	return n, err
}

// zipEntries returns how many entries a ZIP file claims to have (APPNOTE 4.3.14-16), because a reader may make room for them before it has
// seen one; false if it has no directory.
func zipEntries(at io.ReaderAt, size int64) (uint64, bool, error) {
	const endBytes, locatorBytes, end64Bytes = 22, 20, 56
	tail := make([]byte, min(size, endBytes+locatorBytes+1<<16))
	if _, err := at.ReadAt(tail, size-int64(len(tail))); err != nil && err != io.EOF {
		return 0, false, err
	}
	for i := len(tail) - endBytes; i >= 0; i-- {
		if !bytes.HasPrefix(tail[i:], []byte("PK\x05\x06")) || i+endBytes+int(binary.LittleEndian.Uint16(tail[i+20:])) > len(tail) {
			continue
		}
		n := uint64(binary.LittleEndian.Uint16(tail[i+10:]))
		if i < locatorBytes || !bytes.HasPrefix(tail[i-locatorBytes:], []byte("PK\x06\x07")) {
			return n, true, nil
		}
		offset := binary.LittleEndian.Uint64(tail[i-locatorBytes+8:])
		if offset > uint64(size) {
			return 0, false, nil
		}
		end64 := make([]byte, end64Bytes)
		if _, err := at.ReadAt(end64, int64(offset)); err != nil && err != io.EOF {
			return 0, false, err
		}
		if bytes.HasPrefix(end64, []byte("PK\x06\x06")) {
			n = max(n, binary.LittleEndian.Uint64(end64[32:]))
		}
		return n, true, nil
	}
	return 0, false, nil
}

// Limited reads at most Left bytes and then fails with [ErrLimit], leaving Left negative. With Left at math.MaxInt64 it counts nothing and
// may be used concurrently.
type Limited struct {
	At   io.ReaderAt
	Left int64
}

// ReadAt implements [io.ReaderAt].
func (l *Limited) ReadAt(b []byte, off int64) (int, error) {
	if l.Left != math.MaxInt64 {
		if l.Left -= int64(len(b)); l.Left < 0 {
			return 0, ErrLimit
		}
	}
	return l.At.ReadAt(b, off)
}

// WalkZip is [Walk] for an open ZIP file of size bytes.
func WalkZip(z *zip.Reader, size int64, visit func(Member) error) error {
	paths := ZipPaths(z.File)
	for i, f := range z.File {
		switch {
		case f.Flags&1 != 0:
			return ErrEncrypted
		case !HasMethod(f.Method):
			return fmt.Errorf("%w: ZIP method %d", ErrUnsupported, f.Method)
		case f.CompressedSize64 > uint64(size):
			return zip.ErrFormat
		}
		r, err := f.Open()
		if err != nil {
			return err
		}
		err = visit(Member{Name: f.Name, Path: paths[i], SizeBytes: int64(min(f.UncompressedSize64, math.MaxInt64)), Mode: f.Mode(), ModTime: f.Modified, Content: r})
		r.Close()
		if err != nil {
			return err
		}
	}
	return nil
}
