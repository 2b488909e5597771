package dwac

import "math/bits"

// sieveBytes is how much of a sequence's beginning a sieve knows.
const sieveBytes = 4

// sieve tells where no sequence begins, by the shift-or of Baeza-Yates and Gonnet (1992) with the sequences in eight groups. It has a number for each
// byte value, and in that a byte for each of the first places of a sequence, the last one lowest: a bit is set if no sequence of its group has the value there.
// The numbers are there four times, each moved up by a byte more.
type sieve [4][256]uint64

func newSieve() *sieve {
	s := new(sieve)
	for i := range s {
		for c := range s[i] {
			s[i][c] = (1<<32 - 1) << (8 * i)
		}
	}
	return s
}

// add lets a sequence through. Those that are shorter than the sieve let anything follow, and so have groups of their own.
func (s *sieve) add(sequence []byte) {
	const short = sieveBytes - 1
	group := len(sequence) - 1
	if group >= short {
		group = short + int(sequence[0])%(8-short)
	}
	for place := range sieveBytes {
		for i := range s {
			values := s[i][:]
			if place < len(sequence) {
				values = values[sequence[place]:][:1]
			}
			for c := range values {
				values[c] &^= 1 << (8*(short-place+i) + group)
			}
		}
	}
}

// idle returns a number of bytes with which b begins and at none of which a sequence does. It says nothing of the last few.
func (s *sieve) idle(b []byte) int {
	const short = sieveBytes - 1
	carried, at := uint64(1<<(8*short)-1), 0
	for ; at < len(b)-7; at += 8 { // one decision for eight bytes
		c := b[at : at+8 : at+8]
		low := s[0][c[0]] | s[1][c[1]] | s[2][c[2]] | s[3][c[3]] | carried
		high := s[0][c[4]] | s[1][c[5]] | s[2][c[6]] | s[3][c[7]] | low>>32
		if uint32(low&high) != 1<<32-1 {
			return at + bits.TrailingZeros64(^(uint64(uint32(low))|high<<32))/8 - short
		}
		carried = high >> 32
	}
	return max(at-short, 0)
}
