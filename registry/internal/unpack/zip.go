package unpack

import (
	"archive/zip"
	"compress/bzip2"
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

// OpenZip reads the directory of a ZIP file, which may have other bytes before it.
func OpenZip(at io.ReaderAt, size int64) (*zip.Reader, error) {
	limited := &Limited{At: io.NewSectionReader(at, 0, size), Left: maxDirectoryBytes / 4} // it takes several times that in memory
	z, err := zip.NewReader(limited, size)
	if limited.Left < 0 {
		return nil, ErrLimit
	}
	if err != nil && !errors.Is(err, zip.ErrInsecurePath) {
		return nil, err
	}
	limited.Left = math.MaxInt64
	RegisterMethods(z)
	return z, nil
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
	for _, f := range z.File {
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
		err = visit(Member{Name: f.Name, SizeBytes: int64(min(f.UncompressedSize64, math.MaxInt64)), Mode: f.Mode(), ModTime: f.Modified, Content: r})
		r.Close()
		if err != nil {
			return err
		}
	}
	return nil
}
