package digest

import (
	"encoding/binary"
	"hash"
)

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
	if !s.load(a, SHA256) || !t.load(b, SHA256) {
		return 0, 0
	}
	// Each begins with a block of its own.
	if n = s.missing(); n > 0 {
		a.Write(p[:n])
		s.load(a, SHA256)
	}
	if m = t.missing(); m > 0 {
		b.Write(q[:m])
		t.load(b, SHA256)
	}
	blocks := min(len(p)-n, len(q)-m) / blockBytes
	state := [2][8]uint32{interleaved(s.state()), interleaved(t.state())}
	blocks2(&state, &p[n], &q[m], blocks)
	s.store(a, inOrder(state[0]), blocks)
	t.store(b, inOrder(state[1]), blocks)
	return n + blocks*blockBytes, m + blocks*blockBytes
}

// initial is the state before the first block (FIPS 180-4, 5.3.3), as blocks2 wants it.
var initial = [8]uint32{0x9b05688c, 0x510e527f, 0xbb67ae85, 0x6a09e667, 0x5be0cd19, 0x1f83d9ab, 0xa54ff53a, 0x3c6ef372}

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

// The places of A to H in what blocks2 wants.
var order = [8]int{3, 2, 7, 6, 1, 0, 5, 4}

func interleaved(words [8]uint32) (s [8]uint32) {
	for i, at := range order {
		s[at] = words[i]
	}
	return s
}

func inOrder(s [8]uint32) (words [8]uint32) {
	for i, at := range order {
		words[i] = s[at]
	}
	return words
}
