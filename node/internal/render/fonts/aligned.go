package fonts

import (
	"encoding/binary"
	"io"

	"golang.org/x/image/font/sfnt"
)

// maxFaces bounds a collection; the largest in use have some fifty.
const maxFaces = 256

// faces returns the fonts in a font file or a collection that can be read.
func faces(file io.ReaderAt) (all []*sfnt.Font) {
	head := make([]byte, 12+4*maxFaces)
	_, _ = file.ReadAt(head, 0) // a file that is too short fails below
	offsets := []byte{0, 0, 0, 0}
	if string(head[:4]) == "ttcf" {
		offsets = head[12:][:4*min(binary.BigEndian.Uint32(head[8:]), maxFaces)]
	}
	for ; len(offsets) > 0; offsets = offsets[4:] {
		if f, err := sfnt.ParseReaderAt(align(file, int64(binary.BigEndian.Uint32(offsets)))); err == nil {
			all = append(all, f)
		}
	}
	return all
}

// aligned presents one font with its tables at multiples of four bytes. Package sfnt insists on that, and WenQuanYi's fonts do not keep to it.
type aligned struct {
	file      io.ReaderAt
	directory []byte
	tables    []table
}

type table struct{ at, inFile, size int64 }

func align(file io.ReaderAt, offset int64) *aligned {
	const headerBytes, entryBytes = 12, 16
	var header [headerBytes]byte
	_, _ = file.ReadAt(header[:], offset) // zeros are no font
	a := &aligned{file: file, directory: make([]byte, headerBytes+entryBytes*int(binary.BigEndian.Uint16(header[4:])))}
	_, _ = file.ReadAt(a.directory, offset)
	at := int64(len(a.directory))
	for entry := a.directory[headerBytes:]; len(entry) > 0; entry = entry[entryBytes:] {
		t := table{at, int64(binary.BigEndian.Uint32(entry[8:])), int64(binary.BigEndian.Uint32(entry[12:]))}
		binary.BigEndian.PutUint32(entry[8:], uint32(at))
		a.tables, at = append(a.tables, t), (at+t.size+3)&^3
	}
	return a
}

func (a *aligned) ReadAt(b []byte, at int64) (int, error) {
	if at >= 0 && at+int64(len(b)) <= int64(len(a.directory)) {
		return copy(b, a.directory[at:]), nil
	}
	for _, t := range a.tables {
		if at >= t.at && at < t.at+t.size {
			return a.file.ReadAt(b, t.inFile+at-t.at)
		}
	}
	if len(b) == 0 {
		return 0, nil
	}
	return 0, io.EOF
}
