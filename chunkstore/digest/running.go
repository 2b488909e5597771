package digest

import (
	"encoding"
	"encoding/binary"
	"hash"
)

const blockBytes = 64

// minBlocks is from how many blocks on the way into the running hashes and back costs little.
const minBlocks = 16

// paddingBytes is how much longer a message is with its padding, at least (FIPS 180-4, 5.1.1).
const paddingBytes = 1 + 8

// pad ends a message of a size in zeroed room, behind so many bytes that were hashed before, and returns how many blocks it then has.
func pad(room []byte, before, size int) (blocks int) {
	blocks = (size + paddingBytes + blockBytes - 1) / blockBytes
	room[size] = 0x80
	binary.BigEndian.PutUint64(room[blocks*blockBytes-8:], uint64(8*(before+size)))
	return blocks
}

// running is a hash of either algorithm as it marshals itself: four bytes of its name, eight words of state, a block that is not
// full, and the length.
type running struct{ buf [runningBytes]byte }

const (
	nameBytes    = 4
	runningBytes = nameBytes + Size + blockBytes + 8
)

var runningNames = [...]string{SHA256: "sha\x03", SM3: "sm3\x03"}

// load reports false if h is no hash of alg in this layout.
func (r *running) load(h hash.Hash, alg Algorithm) bool {
	m, ok := h.(encoding.BinaryAppender)
	if !ok {
		return false
	}
	b, err := m.AppendBinary(r.buf[:0])
	return err == nil && len(b) == runningBytes && string(b[:nameBytes]) == runningNames[alg]
}

// missing is what it takes to fill the block.
func (r *running) missing() int {
	return int(-binary.BigEndian.Uint64(r.buf[runningBytes-8:]) % blockBytes)
}

func (r *running) state() (s [8]uint32) {
	for i := range s {
		s[i] = binary.BigEndian.Uint32(r.buf[nameBytes+4*i:])
	}
	return s
}

// store gives h the state s, that many blocks after the one that was loaded.
func (r *running) store(h hash.Hash, s [8]uint32, blocks int) {
	for i, word := range s {
		binary.BigEndian.PutUint32(r.buf[nameBytes+4*i:], word)
	}
	length := r.buf[runningBytes-8:]
	binary.BigEndian.PutUint64(length, binary.BigEndian.Uint64(length)+uint64(blocks*blockBytes))
	if err := h.(encoding.BinaryUnmarshaler).UnmarshalBinary(r.buf[:]); err != nil {
		panic("digest: a running hash does not take back its own state: " + err.Error())
	}
}
