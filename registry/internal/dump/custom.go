package dump

import (
	"bufio"
	"encoding/binary"
	"errors"
	"io"
	"slices"
)

// The custom format of pg_dump has no closing mark. Its table of contents says which entries have data, and a block follows for each.

var (
	errDialect = errors.New("unknown variant of the custom format")
	errBlock   = errors.New("damaged block of the custom format")
)

const (
	customMagic = "PGDMP"
	maxEntries  = 4 << 20 // bounds the memory for their IDs

	// Minor versions of the format.
	oldestVersion      = 12 // PostgreSQL 9.0
	versionTableMethod = 14
	versionCompression = 15
	versionRelKind     = 16 // PostgreSQL 17, the newest known

	formatCustom      = 1 // the TAR and directory formats have the same magic
	formatTar         = 3 // also in a directory
	formatDirectory   = 5
	stateNoData       = 3
	blockRows         = 1
	blockLargeObjects = 3
)

func startsCustom(in *bufio.Reader) bool {
	head, _ := in.Peek(len(customMagic)) // an error comes again
	return string(head) == customMagic
}

// readCustom reads one dump. It returns [io.ErrUnexpectedEOF] if a block is missing or incomplete.
func readCustom(in *bufio.Reader) error { return walkCustom(in, (*customReader).skipBlock) }

// walkCustom is [readCustom] with a reader of the chunks of each block.
func walkCustom(in *bufio.Reader, readChunks func(*customReader)) error {
	r := &customReader{in: in, malformed: errDialect}
	r.header(formatCustom)

	pending := map[int32]bool{}
	for entries := r.entries(); entries > 0 && r.err == nil; entries-- {
		if id := r.entry(); r.hasBlock() {
			pending[id] = true
		}
	}

	r.malformed = errBlock
	for len(pending) > 0 && r.err == nil {
		kind := r.bytes(1)[0]
		id := r.number()
		r.require(pending[id] && (kind == blockRows || kind == blockLargeObjects))
		delete(pending, id)

		if kind == blockRows {
			readChunks(r)
		}
		for kind == blockLargeObjects && r.number() != 0 {
			readChunks(r)
		}
	}

	if r.err == io.EOF {
		return io.ErrUnexpectedEOF
	}
	return r.err
}

// customReader keeps its first error, and reads zeros from then on.
type customReader struct {
	in        *bufio.Reader
	err       error
	malformed error // what an impossible value means in the present part
	buf       [8]byte

	version      byte
	offsetBytes  int32
	isCompressed bool
}

func (r *customReader) header(formats ...byte) {
	r.skip(int32(len(customMagic)))
	h := r.bytes(6) // the version in three parts, the sizes of an integer and an offset, and the format
	r.version, r.offsetBytes = h[1], int32(h[4])
	r.require(h[0] == 1 && oldestVersion <= r.version && r.version <= versionRelKind && h[3] == 4 && slices.Contains(formats, h[5]))

	if r.version >= versionCompression {
		r.isCompressed = r.bytes(1)[0] != 0
	} else {
		r.isCompressed = r.number() != 0
	}
	for range 7 { // the time
		r.number()
	}
	r.skipStrings(3) // the database, and the versions of server and program
}

func (r *customReader) entries() int32 {
	n := r.number()
	r.require(0 <= n && n <= maxEntries)
	return n
}

// entry reads the part of an entry that all formats have.
func (r *customReader) entry() (id int32) {
	id = r.number()
	r.number()       // whether it had a data source
	r.skipStrings(4) // two OIDs, name and kind
	r.number()       // section
	r.skipStrings(5) // three statements, schema and tablespace
	if r.version >= versionTableMethod {
		r.skipStrings(1)
	}
	if r.version >= versionRelKind {
		r.number()
	}
	r.skipStrings(2) // owner, and whether rows have OIDs
	r.skipChunks()   // dependencies
	r.require(id > 0)
	return id
}

func (r *customReader) hasBlock() bool {
	state := r.bytes(1)[0]
	r.require(0 < state && state <= stateNoData)
	r.skip(r.offsetBytes)
	return state != stateNoData
}

// number reads a sign and a magnitude.
func (r *customReader) number() int32 {
	b := r.bytes(5)
	if r.require(b[0] <= 1); r.err != nil {
		return 0
	}
	return int32(binary.LittleEndian.Uint32(b[1:])) * (1 - 2*int32(b[0]))
}

// chunkBytes reads the size of a block's next chunk. Only 0 ends a block.
func (r *customReader) chunkBytes() int32 {
	n := r.number()
	r.require(n >= 0)
	return max(n, 0)
}

func (r *customReader) skipBlock() {
	for n := r.chunkBytes(); n > 0; n = r.chunkBytes() {
		r.skip(n)
	}
}

// skipChunks skips strings up to an empty or absent one.
func (r *customReader) skipChunks() {
	for n := r.number(); n > 0; n = r.number() {
		r.skip(n)
	}
}

func (r *customReader) skipStrings(count int) {
	for range count {
		r.skip(r.number())
	}
}

func (r *customReader) skip(n int32) {
	if r.err == nil && n > 0 {
		_, r.err = r.in.Discard(int(n))
	}
}

func (r *customReader) bytes(n int) []byte {
	clear(r.buf[:])
	if r.err == nil {
		_, r.err = io.ReadFull(r.in, r.buf[:n])
	}
	return r.buf[:n]
}

func (r *customReader) require(ok bool) {
	if r.err == nil && !ok {
		r.err = r.malformed
	}
}
