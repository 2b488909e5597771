package digest

import (
	"encoding"
	"encoding/binary"
	"hash"
)

const blockBytes = 64

// minBlocks is from how many blocks on the way into the running hashes and back costs little.
const minBlocks = 16

var fast = hasSHA()

// hasSHA reports whether the processor has the instructions for SHA-256, and with them all that blocks2 uses.
func hasSHA() bool

// blocks2 takes that many blocks from p and from q into two states, each in the order F E B A H G D C.
//
//go:noescape
func blocks2(state *[2][8]uint32, p, q *byte, blocks int)

// writeBoth writes the beginnings of p and q and returns how much.
func writeBoth(a hash.Hash, p []byte, b hash.Hash, q []byte) (n, m int) {
	if !fast || min(len(p), len(q)) < (minBlocks+1)*blockBytes {
		return 0, 0
	}
	var s, t running
	if !s.load(a) || !t.load(b) {
		return 0, 0
	}
	// Each begins with a block of its own.
	if n = s.missing(); n > 0 {
		a.Write(p[:n])
		s.load(a)
	}
	if m = t.missing(); m > 0 {
		b.Write(q[:m])
		t.load(b)
	}
	blocks := min(len(p)-n, len(q)-m) / blockBytes
	state := [2][8]uint32{s.state(), t.state()}
	blocks2(&state, &p[n], &q[m], blocks)
	s.store(a, state[0], blocks)
	t.store(b, state[1], blocks)
	return n + blocks*blockBytes, m + blocks*blockBytes
}

// initial is the state before the first block (FIPS 180-4, 5.3.3), as blocks2 wants it.
var initial = [8]uint32{0x9b05688c, 0x510e527f, 0xbb67ae85, 0x6a09e667, 0x5be0cd19, 0x1f83d9ab, 0xa54ff53a, 0x3c6ef372}

// paddingBytes is how much longer a message is with its padding, at least (FIPS 180-4, 5.1.1).
const paddingBytes = 1 + 8

// pad ends a message of a size in zeroed room, behind so many bytes that were hashed before, and returns how many blocks it then has.
func pad(room []byte, before, size int) (blocks int) {
	blocks = (size + paddingBytes + blockBytes - 1) / blockBytes
	room[size] = 0x80
	binary.BigEndian.PutUint64(room[blocks*blockBytes-8:], uint64(8*(before+size)))
	return blocks
}

// sumShort does SumEachBehind two messages at a time, if it can.
func sumShort(sums [][Size]byte, prefix, data []byte, size int) bool {
	var p, q [2 * blockBytes]byte
	if !fast || size+paddingBytes > len(p) || len(prefix)%blockBytes != 0 {
		return false
	}
	start := [2][8]uint32{initial, initial}
	if len(prefix) > 0 {
		blocks2(&start, &prefix[0], &prefix[0], len(prefix)/blockBytes)
	}
	blocks := pad(p[:], len(prefix), size)
	q = p
	for i := 0; i < len(sums); i += 2 {
		j := min(i+1, len(sums)-1) // the last of an odd number goes with itself
		copy(p[:size], data[i*size:])
		copy(q[:size], data[j*size:])
		state := start
		blocks2(&state, &p[0], &q[0], blocks)
		putState(&sums[i], &state[0])
		putState(&sums[j], &state[1])
	}
	return true
}

// sumTwo does SumTwo, if it can.
func sumTwo(sums *[2][Size]byte, a, b []byte) bool {
	var room [2][3 * blockBytes]byte
	if !fast || max(len(a), len(b))+paddingBytes > len(room[0]) {
		return false
	}
	blocks := [2]int{pad(room[0][:], 0, copy(room[0][:], a)), pad(room[1][:], 0, copy(room[1][:], b))}
	short := 0
	if blocks[1] < blocks[0] {
		short = 1
	}
	long, both := 1-short, blocks[short]
	state := [2][8]uint32{initial, initial}
	blocks2(&state, &room[0][0], &room[1][0], both)
	putState(&sums[short], &state[short])
	if rest := blocks[long] - both; rest > 0 {
		blocks2(&state, &room[long][both*blockBytes], &room[long][both*blockBytes], rest)
	}
	putState(&sums[long], &state[long])
	return true
}

func putState(sum *[Size]byte, s *[8]uint32) {
	binary.BigEndian.PutUint64(sum[0:], uint64(s[3])<<32|uint64(s[2]))
	binary.BigEndian.PutUint64(sum[8:], uint64(s[7])<<32|uint64(s[6]))
	binary.BigEndian.PutUint64(sum[16:], uint64(s[1])<<32|uint64(s[0]))
	binary.BigEndian.PutUint64(sum[24:], uint64(s[5])<<32|uint64(s[4]))
}

// running is a hash of crypto/sha256 as it marshals itself: four bytes of its name, eight words of state, a block that is not
// full, and the length.
type running struct{ buf [runningBytes]byte }

const (
	runningName  = "sha\x03"
	runningBytes = len(runningName) + 32 + blockBytes + 8
)

// load reports false if h is no such hash.
func (r *running) load(h hash.Hash) bool { return r.loadNamed(h, runningName) }

// loadNamed is load for any hash that marshals itself in this layout.
func (r *running) loadNamed(h hash.Hash, name string) bool {
	m, ok := h.(encoding.BinaryAppender)
	if !ok {
		return false
	}
	b, err := m.AppendBinary(r.buf[:0])
	return err == nil && len(b) == runningBytes && string(b[:len(name)]) == name
}

// missing is what it takes to fill the block.
func (r *running) missing() int {
	return int(-binary.BigEndian.Uint64(r.buf[runningBytes-8:]) % blockBytes)
}

// The places of A to H in what blocks2 wants.
var order = [8]int{3, 2, 7, 6, 1, 0, 5, 4}

func (r *running) state() (s [8]uint32) {
	for i, at := range order {
		s[at] = binary.BigEndian.Uint32(r.buf[len(runningName)+4*i:])
	}
	return s
}

func (r *running) store(h hash.Hash, s [8]uint32, blocks int) {
	for i, at := range order {
		binary.BigEndian.PutUint32(r.buf[len(runningName)+4*i:], s[at])
	}
	length := r.buf[runningBytes-8:]
	binary.BigEndian.PutUint64(length, binary.BigEndian.Uint64(length)+uint64(blocks*blockBytes))
	if err := h.(encoding.BinaryUnmarshaler).UnmarshalBinary(r.buf[:]); err != nil {
		panic("digest: a running hash does not take back its own state: " + err.Error())
	}
}
