package digest

import (
	"hash"

	"golang.org/x/sys/cpu"
)

// The rounds of one SM3 wait for each other, but the expansions of its blocks do not. So eight blocks that follow each other are expanded in
// the lanes, which leaves only the rounds to the scalar units.
var expandsInLanes = cpu.X86.HasAVX2 && cpu.X86.HasBMI1 && cpu.X86.HasBMI2

// expansion has the words W and W' of eight blocks (GB/T 32905, 5.3.2).
type expansion [68 + 64][Lanes]uint32

const groupBytes = Lanes * blockBytes

//go:noescape
func sm3Expand(to *expansion, blocks *[groupBytes]byte)

// sm3Rounds compresses one block. lane is its first word in an expansion.
//
//go:noescape
func sm3Rounds(state *[8]uint32, lane *uint32)

// writeAlone is h.Write(p), and faster than the library for a long piece of an SM3.
func writeAlone(h hash.Hash, p []byte) {
	if expandsInLanes && len(p) >= 8*groupBytes {
		p = writeGroups(h, p)
	}
	h.Write(p)
}

// writeGroups returns what it has not written, which is all of p unless h is an SM3.
func writeGroups(h hash.Hash, p []byte) []byte {
	var saved running
	if !saved.load(h, SM3) {
		return p
	}
	if n := saved.missing(); n > 0 {
		h.Write(p[:n])
		p = p[n:]
		saved.load(h, SM3)
	}

	var words expansion
	state, groups := saved.state(), len(p)/groupBytes
	for ; len(p) >= groupBytes; p = p[groupBytes:] {
		sm3Expand(&words, (*[groupBytes]byte)(p))
		for lane := range Lanes {
			sm3Rounds(&state, &words[0][lane])
		}
	}
	saved.store(h, state, groups*Lanes)
	return p
}
