package digest

import (
	"cmp"
	"encoding/binary"
	"hash"
	"math"
	"math/bits"

	"golang.org/x/sys/cpu"
)

// blocks8 takes that many blocks from each of eight places into as many states (GB/T 32905, 5.3), which lie word by word.
//
//go:noescape
func blocks8(state *[8][lanes]uint32, from *[lanes]*byte, constants *[64]uint32, blocks int)

// The initial value, and the constants as each round has them (GB/T 32905, 4.1, 4.2).
var (
	sm3Initial   = [8]uint32{0x7380166f, 0x4914b2b9, 0x172442d7, 0xda8a0600, 0xa96f30bc, 0x163138aa, 0xe38dee4d, 0xb0fb0e4e}
	sm3Constants = func() (t [64]uint32) {
		for j := range t {
			if t[j] = 0x7a879d8a; j < 16 {
				t[j] = 0x79cc4519
			}
			t[j] = bits.RotateLeft32(t[j], j)
		}
		return t
	}()
)

// lane is a content on its way through blocks8.
type lane struct {
	content int    // which
	blocks  []byte // that come next; none if the lane is free
	last    []byte // that come after them
	padded  [2 * blockBytes]byte
}

// begin pads a content (GB/T 32905, 5.2).
func (l *lane) begin(content int, b []byte) {
	whole := len(b) &^ (blockBytes - 1)
	clear(l.padded[:])
	n := copy(l.padded[:], b[whole:])
	l.padded[n] = 0x80
	l.content, l.blocks, l.last = content, b[:whole], l.padded[:(n+8+blockBytes)&^(blockBytes-1)]
	binary.BigEndian.PutUint64(l.last[len(l.last)-8:], uint64(len(b))*8)
	l.advance(0)
}

func (l *lane) advance(n int) {
	if l.blocks = l.blocks[n:]; len(l.blocks) == 0 {
		l.blocks, l.last = l.last, nil
	}
}

// sumsSM3 returns the digests of contents, which should come by falling length: the lanes then end together.
func sumsSM3(contents [][]byte) []Digest {
	if !cpu.X86.HasAVX2 || len(contents) < 2 {
		return eachSM3(contents)
	}
	var (
		sums  = make([]Digest, len(contents))
		all   [lanes]lane
		state [8][lanes]uint32
		from  [lanes]*byte
	)
	for next := 0; ; {
		var shortest []byte
		for i := range all {
			l := &all[i]
			if len(l.blocks) == 0 && next < len(contents) {
				l.begin(next, contents[next])
				next++
				for word, v := range sm3Initial {
					state[word][i] = v
				}
			}
			if len(l.blocks) > 0 && (shortest == nil || len(l.blocks) < len(shortest)) {
				shortest = l.blocks
			}
		}
		if shortest == nil {
			return sums
		}
		for i := range all {
			if from[i] = &shortest[0]; len(all[i].blocks) > 0 { // a free lane works for nothing
				from[i] = &all[i].blocks[0]
			}
		}
		blocks8(&state, &from, &sm3Constants, len(shortest)/blockBytes)
		for i := range all {
			l := &all[i]
			if len(l.blocks) == 0 {
				continue
			}
			if l.advance(len(shortest)); len(l.blocks) == 0 {
				sums[l.content].alg = SM3
				for word := range state {
					binary.BigEndian.PutUint32(sums[l.content].sum[4*word:], state[word][i])
				}
			}
		}
	}
}

// writeEachSM3 writes whole blocks of several pieces to their running hashes at once, and leaves in pieces what it has not written.
func writeEachSM3(hashes *[lanes]hash.Hash, pieces *[lanes][]byte) {
	var saved [lanes]running
	for cpu.X86.HasAVX2 {
		var state [8][lanes]uint32
		var from [lanes]*byte
		busy, blocks := make([]int, 0, lanes), math.MaxInt
		for i, p := range pieces {
			if len(p) < minBlocks*blockBytes || !saved[i].loadNamed(hashes[i], "sm3\x03") || saved[i].missing() > 0 {
				continue
			}
			busy, blocks, from[i] = append(busy, i), min(blocks, len(p)/blockBytes), &p[0]
			s := saved[i].state()
			for word, at := range order {
				state[word][i] = s[at]
			}
		}
		if len(busy) < 2 {
			return
		}
		for i := range from {
			from[i] = cmp.Or(from[i], from[busy[0]])
		}
		blocks8(&state, &from, &sm3Constants, blocks)
		for _, i := range busy {
			var s [8]uint32
			for word, at := range order {
				s[at] = state[word][i]
			}
			saved[i].store(hashes[i], s, blocks)
			pieces[i] = pieces[i][blocks*blockBytes:]
		}
	}
}
