package digest

import "hash"

// WriteBoth writes p to a and q to b, two running hashes. Two of [SHA256] take about two thirds of the time that they take one
// after the other, where the processor has instructions for SHA-256: each waits for its own last step most of the time. The
// gain needs pieces of some kilobytes and of about the same length.
func WriteBoth(a hash.Hash, p []byte, b hash.Hash, q []byte) {
	n, m := writeBoth(a, p, b, q)
	a.Write(p[n:])
	b.Write(q[m:])
}

// OfBoth is [Of] for two contents, by [WriteBoth].
func OfBoth(p, q []byte) (Digest, Digest) {
	a, b := SHA256.New(), SHA256.New()
	WriteBoth(a, p, b, q)
	return FromHash(SHA256, a), FromHash(SHA256, b)
}
