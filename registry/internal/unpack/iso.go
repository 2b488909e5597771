package unpack

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"
	"time"

	"golang.org/x/text/encoding/unicode"
)

// Values of ECMA-119.
const (
	isoSector      = 2048
	isoDescriptors = 16 * isoSector
	isoRecord      = 33 // bytes of a directory record before its name
	isoRootAt      = 156
	isoMaxDepth    = 128
)

var errISO = errors.New("corrupt ISO 9660 directory")

// isoImage lists the files of a disc image, by their Rock Ridge names, else their Joliet names, else their plain ones.
type isoImage struct {
	file      *io.SectionReader
	joliet    bool
	left      int64 // bytes of directories and names; ends loops too
	members   []Member
	fileBytes int64
}

func walkISO(file *io.SectionReader, visit func(Member) error) error {
	image := &isoImage{file: file, left: maxDirectoryBytes}
	var primary, joliet []byte
	udf := false
	for i := range int64(32) {
		d, err := image.read(isoDescriptors+i*isoSector, isoSector)
		if errors.Is(err, io.ErrUnexpectedEOF) {
			break
		}
		switch {
		case err != nil:
			return err
		case bytes.HasPrefix(d, []byte("\x01CD001")) && primary == nil:
			primary = d
		case bytes.HasPrefix(d, []byte("\x02CD001")) && bytes.HasPrefix(d[88:], []byte("%/")) && joliet == nil:
			joliet = d
		case bytes.HasPrefix(d, []byte("\x00NSR0")):
			udf = true
		}
	}
	errUDF := fmt.Errorf("%w: UDF", ErrUnsupported)
	switch {
	case primary == nil && udf:
		return errUDF
	case primary == nil:
		return errISO
	case int64(binary.LittleEndian.Uint32(primary[80:]))*isoSector > file.Size():
		return io.ErrUnexpectedEOF
	}
	root := primary[isoRootAt:]
	first, err := image.read(isoExtent(root), isoRecord+3)
	if err != nil {
		return err
	}
	if rockRidge := bytes.HasSuffix(first, []byte("SP")); !rockRidge && joliet != nil {
		root, image.joliet = joliet[isoRootAt:], true
	}
	if err := image.list(root, "", 0); err != nil {
		return err
	}
	// Windows writes the files of a UDF disc in UDF alone, beside an ISO 9660 tree that holds one notice.
	if overhead := int64(4<<20 + 4*isoSector*len(image.members)); udf && (len(image.members) <= 1 || image.fileBytes+overhead < file.Size()) {
		return errUDF
	}
	for _, m := range image.members {
		if err := visit(m); err != nil {
			return err
		}
	}
	return nil
}

func isoExtent(record []byte) int64 {
	return (int64(binary.LittleEndian.Uint32(record[2:])) + int64(record[1])) * isoSector
}

func isoSize(record []byte) int64 { return int64(binary.LittleEndian.Uint32(record[10:])) }

func (image *isoImage) read(at, n int64) ([]byte, error) {
	if at+n > image.file.Size() {
		return nil, io.ErrUnexpectedEOF
	}
	if image.left -= n; image.left < 0 {
		return nil, ErrLimit
	}
	b := make([]byte, n)
	_, err := io.ReadFull(io.NewSectionReader(image.file, at, n), b)
	return b, err
}

func (image *isoImage) list(folder []byte, prefix string, depth int) error {
	const isFolder, continues = 0x02, 0x80
	if depth > isoMaxDepth {
		return errISO
	}
	b, err := image.read(isoExtent(folder), isoSize(folder))
	if err != nil {
		return err
	}
	if len(b) == 0 || b[0] == 0 { // every directory lists itself first
		return errISO
	}
	for at := 0; at < len(b); {
		length := int(b[at])
		if length == 0 { // records do not cross sectors
			at += isoSector - at%isoSector
			continue
		}
		if length <= isoRecord || at+length > len(b) || isoRecord+int(b[at+32]) > length {
			return errISO
		}
		record := b[at : at+length]
		if at += length; record[32] == 1 && record[isoRecord] <= 1 { // itself and its parent
			continue
		}
		m, err := image.member(record)
		m.Name = prefix + m.Name
		switch image.left -= int64(len(prefix)); {
		case err != nil:
		case image.left < 0 || len(image.members) == MaxMembers:
			err = ErrLimit
		case record[25]&continues != 0 || record[26] != 0:
			err = fmt.Errorf("%w: ISO 9660 extents", ErrUnsupported)
		case record[25]&isFolder != 0:
			err = image.list(record, m.Name+"/", depth+1)
		case m.SizeBytes > 0 && isoExtent(record)+m.SizeBytes > image.file.Size():
			err = io.ErrUnexpectedEOF
		default:
			image.members, image.fileBytes = append(image.members, m), image.fileBytes+m.SizeBytes
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (image *isoImage) member(record []byte) (Member, error) {
	t, end := record[18:25], isoRecord+int(record[32])
	m := Member{SizeBytes: isoSize(record), Content: io.NewSectionReader(image.file, isoExtent(record), isoSize(record)),
		ModTime: time.Date(1900+int(t[0]), time.Month(t[1]), int(t[2]), int(t[3]), int(t[4]), int(t[5]), 0, time.FixedZone("", int(int8(t[6]))*15*60))}
	name := record[isoRecord:end]
	if image.joliet {
		name, _ = unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM).NewDecoder().Bytes(name) // replaces what is no character
	}
	var long, next []byte
	for use := record[min(end+end%2, len(record)):]; !image.joliet; { // Rock Ridge, IEEE P1282 4.1
		if len(use) < 4 || use[2] < 4 || int(use[2]) > len(use) {
			if next == nil {
				break
			}
			use, next = next, nil
			continue
		}
		entry := use[:use[2]]
		switch use = use[len(entry):]; {
		case string(entry[:2]) == "NM" && len(entry) > 5:
			long = append(long, entry[5:]...)
		case string(entry[:2]) == "SL":
			m.Mode = fs.ModeSymlink
		case string(entry[:2]) == "CL", string(entry[:2]) == "ZF":
			return m, fmt.Errorf("%w: Rock Ridge %s", ErrUnsupported, entry[:2])
		case string(entry[:2]) == "CE" && len(entry) >= 28:
			u := func(at int) int64 { return int64(binary.LittleEndian.Uint32(entry[at:])) }
			var err error
			if next, err = image.read(u(4)*isoSector+u(12), min(u(20), isoSector)); err != nil {
				return m, err
			}
		}
	}
	if m.Name = string(long); long == nil {
		m.Name = strings.TrimSuffix(strings.TrimSuffix(string(name), ";1"), ".")
	}
	return m, nil
}
