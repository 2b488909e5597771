package dwac

import "golang.org/x/sys/cpu"

// vectorBytes is at how many offsets suspect looks at once.
const vectorBytes = 32

var hasVectors = cpu.X86.HasAVX2

// suspect goes through b, which has more than vectorBytes+sieveBytes-1, until halves let something through or little is left. It returns how many offsets it
// has looked at, and for the last vectorBytes of them a bit each, set if a sequence may begin there.
//
//go:noescape
func suspect(halves *[sieveBytes][2][16]byte, b []byte) (passed int, suspects uint32)
