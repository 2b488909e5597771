package unpack

import (
	"archive/tar"
	"bufio"
	"bytes"
	"compress/bzip2"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
	"github.com/ulikunitz/xz"
)

const tarMagicAt = 257

func walkTar(in io.Reader, visit func(Member) error) error {
	file, _ := in.(*io.SectionReader)
	var offset, end int64
	for t := tar.NewReader(in); ; {
		h, err := t.Next()
		if err == io.EOF && file != nil && !HasTarEnd(end, file.Size()) {
			return io.ErrUnexpectedEOF
		}
		if err == io.EOF {
			return nil
		}
		if err != nil && !errors.Is(err, tar.ErrInsecurePath) {
			return err
		}
		m := Member{Name: h.Name, SizeBytes: h.Size, Mode: h.FileInfo().Mode(), ModTime: h.ModTime, Content: t}
		if file != nil {
			offset, _ = file.Seek(0, io.SeekCurrent) // cannot fail
			end = offset
		}
		switch {
		case h.Typeflag == tar.TypeXGlobalHeader:
			continue
		case h.Typeflag == tar.TypeLink:
			m.Mode |= fs.ModeSymlink
		case file != nil && h.Typeflag == tar.TypeReg && !isSparse(h):
			if h.Size > file.Size()-offset {
				return io.ErrUnexpectedEOF
			}
			m.Content, end = io.NewSectionReader(file, offset, h.Size), offset+h.Size
		}
		if err := visit(m); err != nil {
			return err
		}
	}
}

func isSparse(h *tar.Header) bool {
	for key := range h.PAXRecords {
		if strings.HasPrefix(key, "GNU.sparse.") {
			return true
		}
	}
	return false
}

// Unnamed is the name of the one member of a compressed stream that holds no TAR file.
const Unnamed = "content"

// IsOneFile reports a compressed stream that holds no TAR file.
func IsOneFile(kind Kind, at io.ReaderAt, size int64) (is bool) {
	if kind == Gzip || kind == Bzip2 || kind == XZ || kind == Zstd {
		_ = Walk(kind, at, size, func(m Member) error { is = m.SizeBytes < 0; return fs.SkipAll })
	}
	return is
}

// HasTarEnd reports whether a TAR file whose last member ends at an offset has room for its end marker. The library does not miss it, so a file
// that was cut between two members would pass.
func HasTarEnd(lastEnd, size int64) bool {
	const block = 512
	return size-(lastEnd+block-1)/block*block >= block
}

// WalkStream is [Walk] for an archive that can be read only once, such as a member of another. It reads TAR, gzip, bzip2 and zstd.
func WalkStream(kind Kind, in io.Reader, visit func(Member) error) (err error) {
	defer recoverAs(&err)
	if kind == Tar {
		return walkTar(in, counting(visit))
	}
	return walkCompressed(kind, in, counting(visit))
}

func walkCompressed(kind Kind, from io.Reader, visit func(Member) error) error {
	var plain io.Reader
	var err error
	switch packed := bufio.NewReaderSize(from, 64<<10); kind {
	case Gzip:
		plain, err = gzip.NewReader(packed)
	case Bzip2:
		plain = bzip2.NewReader(packed)
	case XZ:
		if file, ok := from.(*io.SectionReader); !ok {
			err = fmt.Errorf("%w: xz within another compression", ErrUnsupported)
		} else if err = checkXZ(io.NewSectionReader(file, 0, file.Size())); err == nil {
			plain, err = xz.NewReader(packed)
		}
	case Zstd:
		var z *zstd.Decoder
		if z, err = zstd.NewReader(packed, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(maxDictionaryBytes)); err == nil {
			defer z.Close()
			plain = z
		}
	default:
		err = fmt.Errorf("%w: %s", ErrUnsupported, kind)
	}
	if err != nil {
		return err
	}
	in := bufio.NewReader(plain)
	head, err := in.Peek(tarMagicAt + len("ustar"))
	switch {
	case errors.Is(err, zstd.ErrWindowSizeExceeded):
		return ErrLimit
	case err != nil && err != io.EOF:
		return err
	case err != nil || !bytes.HasSuffix(head, []byte("ustar")):
		return visit(Member{Name: Unnamed, SizeBytes: -1, Content: in})
	}
	if err := walkTar(in, visit); err != nil {
		return err
	}
	const maxPadding = 16 << 20
	switch _, err = io.CopyN(io.Discard, in, maxPadding); err { // the checksum stands at the end
	case io.EOF:
		return nil
	case nil:
		return ErrLimit
	default:
		return err
	}
}

// checkXZ skips through the blocks of an xz file and bounds their dictionaries, which the decoder allocates as stated (xz file format 1.2, 3.1).
func checkXZ(file io.Reader) error {
	f := &fields{in: bufio.NewReader(file)}
	for {
		for b, _ := f.in.Peek(1); len(b) == 1 && b[0] == 0; b, _ = f.in.Peek(1) { // padding between streams
			f.byte()
		}
		if _, err := f.in.Peek(1); err == io.EOF {
			return nil
		}
		checkBytes := uint64(0)
		if check := f.bytes(12)[7] & 15; check > 0 {
			checkBytes = 4 << ((check - 1) / 3)
		}
		for size := f.byte(); size != 0 && f.err == nil; size = f.byte() {
			checkXZBlock(f, uint64(size))
			f.skip(-f.read%4 + checkBytes)
		}
		for n := 2 * f.varint(); n > 0 && f.err == nil; n-- { // the index
			f.varint()
		}
		if f.skip(-f.read%4 + 4 + 12); f.err != nil {
			return f.err
		}
	}
}

func checkXZBlock(f *fields, size uint64) {
	const lzma2 = 0x21
	end := f.read + 4*size + 3
	flags := f.byte()
	for _, stated := range []byte{0x40, 0x80} {
		if flags&stated != 0 {
			f.varint()
		}
	}
	if flags&3 != 0 || f.varint() != lzma2 || f.varint() != 1 {
		f.fail(fmt.Errorf("%w: xz filter", ErrUnsupported))
	}
	if lzma2Dictionary(f.byte()) > maxDictionaryBytes {
		f.fail(ErrLimit)
	}
	f.skip(end - f.read)
	for control := f.byte(); control != 0 && f.err == nil; control = f.byte() {
		if control >= 0x80 {
			f.skip(2)
		}
		chunk := uint64(binary.BigEndian.Uint16(f.bytes(2))) + 1
		if control >= 0xc0 {
			chunk++
		}
		f.skip(chunk)
	}
}

func lzma2Dictionary(property byte) uint64 { return uint64(2|property&1) << (min(property, 40)/2 + 11) }
