package dwac

import "math/bits"

// sieveBytes is how much of a sequence's beginning a sieve knows.
const sieveBytes = 4

// shortGroups is how many of the eight groups of a sieve are for sequences that are shorter than it, one for each length. They let anything follow.
const shortGroups = sieveBytes - 1

// sieve tells where no sequence begins, by the shift-and of Baeza-Yates and Gonnet (1992) with the sequences in eight groups. A group is a bit, which is set
// where one of its sequences has a value at a place.
type sieve struct {
	// values has a byte for each place, the first one lowest.
	values [256]uint32
	// halves says the same less exactly, in tables that fit a register: by place, for the lower and the upper four bits of a value.
	halves [sieveBytes][2][16]byte
}

func newSieve() *sieve {
	s := new(sieve)
	for group := range shortGroups {
		for place := group + 1; place < sieveBytes; place++ {
			for c := range len(s.values) {
				s.set(group, place, byte(c))
			}
		}
	}
	return s
}

// add lets sequences through.
func (s *sieve) add(sequences Choice) {
	for _, sequence := range sequences {
		group := len(sequence) - 1
		if group >= shortGroups {
			group = shortGroups + int(sequence[0])%(8-shortGroups)
		}
		for place, c := range sequence[:min(len(sequence), sieveBytes)] {
			s.set(group, place, c)
		}
	}
}

func (s *sieve) set(group, place int, c byte) {
	s.values[c] |= 1 << (8*place + group)
	s.halves[place][0][c&15] |= 1 << group
	s.halves[place][1][c>>4] |= 1 << group
}

// idle returns a number of bytes with which b begins and at none of which a sequence does. It says nothing of the last few.
func (s *sieve) idle(b []byte) int {
	at := 0
	for hasVectors && len(b)-at >= vectorBytes+sieveBytes {
		passed, suspects := suspect(&s.halves, b[at:])
		for at += passed; suspects != 0; suspects &= suspects - 1 {
			if i := at - vectorBytes + bits.TrailingZeros32(suspects); s.passes(b[i : i+sieveBytes]) {
				return i
			}
		}
	}
	return at + s.idleByBytes(b[at:])
}

// passes reports whether a sequence may begin with b.
func (s *sieve) passes(b []byte) bool {
	return byte(s.values[b[0]]&(s.values[b[1]]>>8)&(s.values[b[2]]>>16)&(s.values[b[3]]>>24)) != 0
}

// idleByBytes is idle for any processor.
func (s *sieve) idleByBytes(b []byte) int {
	var begun uint32 // by place, the groups that may have got so far
	for at, c := range b {
		if begun = (begun<<8 | 0xff) & s.values[c]; begun >= 1<<24 {
			return at + 1 - sieveBytes
		}
	}
	return max(len(b)+1-sieveBytes, 0)
}
