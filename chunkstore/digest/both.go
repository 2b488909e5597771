package digest

import (
	"crypto/sha256"
	"hash"
	"slices"
)

// WriteBoth writes p to a and q to b, two running hashes. Two of [SHA256] take about two thirds of the time that they take one
// after the other, where the processor has instructions for SHA-256: each waits for its own last step most of the time. The
// gain needs pieces of some kilobytes and of about the same length. Without such instructions it is [WriteEach].
func WriteBoth(a hash.Hash, p []byte, b hash.Hash, q []byte) {
	if chosen[SHA256] != nil {
		WriteEach([]hash.Hash{a, b}, [][]byte{p, q})
		return
	}
	n, m := writeBoth(a, p, b, q)
	a.Write(p[n:])
	b.Write(q[m:])
}

// OfEach is [Of] for several contents, [Lanes] at a time, or two as by [WriteBoth].
func OfEach(contents [][]byte) []Digest {
	if k := chosen[SHA256]; k != nil {
		return k.sums(contents)
	}
	type lane struct {
		hash.Hash
		into *Digest // nil: it is free
		rest []byte
	}
	sums := make([]Digest, len(contents))
	a, b := &lane{Hash: SHA256.New()}, &lane{Hash: SHA256.New()}
	order := make([]int, len(contents)) // the longest first, so that the lanes end together
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(i, j int) int { return len(contents[j]) - len(contents[i]) })
	for len(order) > 0 || a.into != nil || b.into != nil {
		for _, l := range []*lane{a, b} {
			if l.into == nil && len(order) > 0 {
				l.into, l.rest, order = &sums[order[0]], contents[order[0]], order[1:]
			}
		}
		n, m := len(a.rest), len(b.rest)
		if a.into != nil && b.into != nil {
			n, m = min(n, m), min(n, m)
		}
		WriteBoth(a.Hash, a.rest[:n], b.Hash, b.rest[:m])
		a.rest, b.rest = a.rest[n:], b.rest[m:]
		for _, l := range []*lane{a, b} {
			if l.into != nil && len(l.rest) == 0 {
				*l.into, l.into = FromHash(SHA256, l.Hash), nil
				l.Reset()
			}
		}
	}
	return sums
}

// SumEach sets each of sums to the SHA-256 of one of as many messages, which are equally long and lie one behind the other in data. For
// messages of some dozen bytes, as in a Merkle tree, it takes less than half the time of [sha256.Sum256] for each, where the processor has
// instructions for SHA-256 or vector units. sums and data must not overlap.
func SumEach(sums [][Size]byte, data []byte) { SumEachBehind(sums, nil, data) }

// SumEachBehind is [SumEach] with the same prefix before each message. One of whole blocks, as the key of an HMAC is, may be hashed once for all.
func SumEachBehind(sums [][Size]byte, prefix, data []byte) {
	if len(sums) == 0 {
		return
	}
	size := len(data) / len(sums)
	if size*len(sums) != len(data) {
		panic("digest: messages of different lengths")
	}
	if sumShort(sums, prefix, data, size) {
		return
	}
	if k := chosen[SHA256]; k != nil && len(sums) >= k.minBusy {
		k.sumBehind(sums, prefix, data, size)
		return
	}
	b := append(make([]byte, 0, 256), prefix...) // on the stack, for most
	for i := range sums {
		sums[i] = sha256.Sum256(append(b, data[i*size:][:size]...))
	}
}

// SumTwo returns the SHA-256 of two messages. It is to short ones of any lengths what [SumEach] is to equally long ones.
func SumTwo(a, b []byte) (sums [2][Size]byte) {
	if !sumTwo(&sums, a, b) {
		sums[0], sums[1] = sha256.Sum256(a), sha256.Sum256(b)
	}
	return sums
}
