package document

import (
	"encoding/binary"
	"errors"
	"fmt"
	"image"
	"io"

	"github.com/hhrutter/tiff"
)

// Tags of TIFF 6.0.
const (
	tagSubfileType = 254
	tagOrientation = 274
	tagJPEGStream  = 513
)

const maxTIFFPages = 50_000

// tiffFile is a TIFF with one page for each image that is not a thumbnail.
type tiffFile struct {
	content     *io.SectionReader
	directories []tiffDirectory
	cutOff      bool
}

type tiffDirectory struct {
	offset int64
	tags   map[uint16]uint32 // those named above
}

func openTIFF(content *io.SectionReader) (*tiffFile, error) {
	var head [8]byte
	if _, err := content.ReadAt(head[:], 0); err != nil {
		return nil, err
	}
	var order binary.ByteOrder = binary.LittleEndian
	if head[0] == 'M' {
		order = binary.BigEndian
	}
	f, seen := &tiffFile{content: content}, map[int64]bool{}
	for at := int64(order.Uint32(head[4:])); at != 0 && !seen[at]; {
		seen[at] = true
		dir, next, err := readTIFFDirectory(content, order, at)
		if err != nil && len(f.directories) == 0 {
			return nil, err
		}
		if f.cutOff = err != nil || len(seen) > maxTIFFPages; f.cutOff {
			break
		}
		if thumbnail := dir.tags[tagSubfileType]&1 != 0; !thumbnail || len(f.directories) == 0 {
			f.directories = append(f.directories, dir)
		}
		at = next
	}
	return f, nil
}

func readTIFFDirectory(r io.ReaderAt, order binary.ByteOrder, at int64) (dir tiffDirectory, next int64, err error) {
	const entryBytes, typeShort = 12, 3
	var count [2]byte
	if _, err := r.ReadAt(count[:], at); err != nil {
		return dir, 0, fmt.Errorf("image directory: %w", err)
	}
	b := make([]byte, int(order.Uint16(count[:]))*entryBytes+4)
	if n, err := r.ReadAt(b, at+2); n < len(b) {
		return dir, 0, fmt.Errorf("image directory: %w", err)
	}
	dir = tiffDirectory{offset: at, tags: map[uint16]uint32{}}
	for ; len(b) > 4; b = b[entryBytes:] {
		switch tag := order.Uint16(b); tag {
		case tagSubfileType, tagOrientation, tagJPEGStream:
			dir.tags[tag] = order.Uint32(b[8:])
			if order.Uint16(b[2:]) == typeShort {
				dir.tags[tag] = uint32(order.Uint16(b[8:]))
			}
		}
	}
	return dir, int64(order.Uint32(b)), nil
}

func (f *tiffFile) pages() int               { return len(f.directories) }
func (f *tiffFile) text(int) (string, error) { return "", nil }
func (f *tiffFile) close()                   {}

func (f *tiffFile) draw(page, pixels int, notes *Notes) (*image.RGBA, error) {
	dir := f.directories[page]
	img, err := f.decode(dir)
	if _, ok := errors.AsType[tiff.UnsupportedError](err); ok {
		err = fmt.Errorf("%w: %w", ErrUnsupported, err)
	}
	if err != nil {
		return nil, err
	}
	notes.Truncated = f.cutOff
	return orient(shrink(img, pixels), dir.tags[tagOrientation]), nil
}

func (f *tiffFile) decode(dir tiffDirectory) (image.Image, error) {
	if at := int64(dir.tags[tagJPEGStream]); at != 0 { // older scanners store a whole JPEG file
		if img, err := decodeImage(io.NewSectionReader(f.content, at, f.content.Size()-at)); err == nil {
			return img, nil
		}
	}
	c, err := tiff.DecodeConfigAt(fromStart(f.content), dir.offset)
	if err == nil {
		err = checkSize(c)
	}
	if err != nil {
		return nil, err
	}
	return tiff.DecodeAt(fromStart(f.content), dir.offset)
}
