package unpack

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math"
	"math/bits"
	"slices"

	"github.com/bodgit/sevenzip"
	"github.com/ulikunitz/xz/lzma"
)

const sevenZipMagic = "7z\xbc\xaf\x27\x1c"

var (
	errSevenZipHeader = errors.New("corrupt 7z header")
	errChecksum       = errors.New("checksum error")
)

func walkSevenZip(file *io.SectionReader, visit func(Member) error) error {
	if err := checkSevenZip(file); err != nil {
		return err
	}
	z, err := sevenzip.NewReader(file, file.Size())
	if err != nil {
		return err
	}
	for _, f := range z.File {
		r, err := f.Open()
		if err != nil {
			return err
		}
		size := int64(min(f.UncompressedSize, math.MaxInt64))
		err = visit(Member{Name: f.Name, SizeBytes: size, Mode: f.Mode(), ModTime: f.Modified, Content: &summed{in: r, left: size, want: f.CRC32}})
		if err := errors.Join(err, r.Close()); err != nil {
			return err
		}
	}
	return nil
}

// summed checks the length and checksum of a member, which the library leaves to its caller.
type summed struct {
	in        io.Reader
	left      int64
	sum, want uint32
}

func (s *summed) Read(b []byte) (int, error) {
	n, err := s.in.Read(b)
	s.left, s.sum = s.left-int64(n), crc32.Update(s.sum, crc32.IEEETable, b[:n])
	if err == io.EOF && (s.left != 0 || s.want != 0 && s.sum != s.want) {
		err = errChecksum
	}
	return n, err
}

// Property IDs of 7zFormat.txt.
const (
	idEnd, idHeader, idMainStreams, idFiles       = 0, 1, 4, 5
	idPackInfo, idUnpackInfo, idSubStreams        = 6, 7, 8
	idSize, idCRC, idFolder, idUnpackSize         = 9, 10, 11, 12
	idStreamCounts, idEncodedHeader               = 13, 23
	methodLZMA, methodLZMA2, methodPPMd           = "\x03\x01\x01", "\x21", "\x03\x04\x01"
	methodAES                                     = "\x06\xf1\x07\x01"
	sevenZipStart, maxCoders, maxCoderPropertyLen = 32, 8, 64
)

// plainMethods need little memory: copy, delta, the branch filters, Deflate and bzip2.
var plainMethods = []string{"\x00", "\x03", "\x03\x03\x01\x03", "\x03\x03\x01\x1b", "\x03\x03\x02\x05", "\x03\x03\x05\x01", "\x03\x03\x08\x05", "\x0a", "\x04\x01\x08", "\x04\x02\x02"}

// checkSevenZip bounds the counts and dictionaries in a header. The library allocates what they state, so a few bytes could end the process.
func checkSevenZip(file *io.SectionReader) error {
	var start [sevenZipStart]byte
	if _, err := io.ReadFull(io.NewSectionReader(file, 0, sevenZipStart), start[:]); err != nil {
		return err
	}
	if !bytes.HasPrefix(start[:], []byte(sevenZipMagic)) || crc32.ChecksumIEEE(start[12:]) != binary.LittleEndian.Uint32(start[8:]) {
		return errSevenZipHeader
	}
	offset, size := binary.LittleEndian.Uint64(start[12:]), binary.LittleEndian.Uint64(start[20:])
	if rest := uint64(file.Size() - sevenZipStart); offset > rest || size > rest-offset {
		return io.ErrUnexpectedEOF
	}
	if size > maxDirectoryBytes {
		return ErrLimit
	}
	h := &sevenZipHeader{fields: fields{in: bufio.NewReader(io.NewSectionReader(file, sevenZipStart+int64(offset), int64(size)))}}
	id := h.byte()
	if id == idEncodedHeader {
		plain, err := h.decode(file)
		if err != nil {
			return err
		}
		h = &sevenZipHeader{fields: fields{in: bufio.NewReader(plain)}}
		id = h.byte()
	}
	h.want(id, idHeader)
	if id = h.byte(); id == idMainStreams {
		h.streams()
		id = h.byte()
	}
	if id == idFiles {
		h.count(MaxMembers)
	} else {
		h.want(id, idEnd)
	}
	return h.err
}

// sevenZipHeader reads a header, and keeps of its last coder what is needed to decode an encoded header.
type sevenZipHeader struct {
	fields
	packedAt, unpackedBytes uint64
	coders                  int
	method                  string
	properties              []byte
}

func (h *sevenZipHeader) want(got, id byte) {
	if got != id {
		h.fail(errSevenZipHeader)
	}
}

func (h *sevenZipHeader) decode(file *io.SectionReader) (io.Reader, error) {
	switch h.streams(); {
	case h.err != nil:
		return nil, h.err
	case h.coders != 1 || h.method != methodLZMA:
		return nil, fmt.Errorf("%w: 7z header method %x", ErrUnsupported, h.method)
	case h.unpackedBytes > maxDirectoryBytes:
		return nil, ErrLimit
	case h.packedAt > uint64(file.Size()):
		return nil, errSevenZipHeader
	}
	head := bytes.NewReader(binary.LittleEndian.AppendUint64(h.properties, h.unpackedBytes))
	return lzma.NewReader(bufio.NewReader(io.MultiReader(head, io.NewSectionReader(file, sevenZipStart+int64(h.packedAt), file.Size()))))
}

func (h *sevenZipHeader) streams() {
	id := h.byte()
	if id == idPackInfo {
		h.packedAt = h.number()
		packed := h.count(MaxMembers)
		if id = h.byte(); id == idSize {
			h.numbers(packed)
			id = h.byte()
		}
		h.digestsAndEnd(id, packed)
		id = h.byte()
	}
	folders := 0
	if id == idUnpackInfo {
		h.want(h.byte(), idFolder)
		folders = h.count(MaxMembers)
		h.want(h.byte(), 0) // not external
		outputs := 0
		for range folders {
			outputs += h.folder()
		}
		h.want(h.byte(), idUnpackSize)
		h.unpackedBytes = h.numbers(outputs)
		h.digestsAndEnd(h.byte(), folders)
		id = h.byte()
	}
	if id == idSubStreams {
		files, sizes := folders, 0
		if id = h.byte(); id == idStreamCounts {
			files = 0
			for range folders {
				n := h.count(MaxMembers - files)
				files, sizes = files+n, sizes+max(n-1, 0)
			}
			id = h.byte()
		}
		if id == idSize {
			h.numbers(sizes)
			id = h.byte()
		}
		h.digestsAndEnd(id, files)
		id = h.byte()
	}
	h.want(id, idEnd)
}

func (h *sevenZipHeader) numbers(n int) (last uint64) {
	for range n {
		last = h.number()
	}
	return last
}

func (h *sevenZipHeader) digestsAndEnd(id byte, n int) {
	if id == idCRC {
		if allDefined := h.byte(); allDefined == 0 {
			defined := h.bytes((n + 7) / 8)
			if n%8 != 0 {
				defined[n/8] &= 0xff << (8 - n%8)
			}
			n = 0
			for _, c := range defined {
				n += bits.OnesCount8(c)
			}
		}
		h.skip(4 * uint64(n))
		id = h.byte()
	}
	h.want(id, idEnd)
}

// folder reads a chain of coders and returns how many streams they put out.
func (h *sevenZipHeader) folder() (outputs int) {
	const isComplex, hasProperties = 0x10, 0x20
	inputs, memory := 0, uint64(0)
	for range h.count(maxCoders) {
		flags := h.byte()
		h.coders, h.method, h.properties = h.coders+1, string(h.bytes(int(flags&15))), nil
		in, out := 1, 1
		if flags&isComplex != 0 {
			in, out = h.count(maxCoders), h.count(maxCoders)
		}
		inputs, outputs = inputs+in, outputs+out
		if flags&hasProperties != 0 {
			h.properties = h.bytes(h.count(maxCoderPropertyLen))
		}
		switch {
		case h.method == methodAES:
			h.fail(ErrEncrypted)
		case h.method == methodLZMA2 && len(h.properties) == 1:
			memory += lzma2Dictionary(h.properties[0])
		case (h.method == methodLZMA || h.method == methodPPMd) && len(h.properties) == 5:
			memory += uint64(binary.LittleEndian.Uint32(h.properties[1:]))
		case !slices.Contains(plainMethods, h.method):
			h.fail(fmt.Errorf("%w: 7z method %x", ErrUnsupported, h.method))
		}
	}
	if memory > maxDictionaryBytes+4<<20 { // a branch filter brings small coders of its own
		h.fail(ErrLimit)
	}
	if outputs == 0 || inputs < outputs {
		h.fail(errSevenZipHeader)
	}
	h.numbers(2 * (outputs - 1))
	if packed := inputs - outputs + 1; packed > 1 {
		h.numbers(packed)
	}
	return outputs
}
