package digest

import (
	"math/rand/v2"

	"github.com/zeebo/xxh3"
)

// checksumSeed comes from the system's entropy, so that no content collides in every run.
var checksumSeed = rand.Uint64()

// Checksum is 128 bits of XXH3 under this process's random seed. It detects damage, not forgery: it may stand in for a digest only if it was
// taken from the bytes that were checked against that digest, in the same pass. It is never stored or sent. The zero Checksum matches no content.
type Checksum struct {
	sum   xxh3.Uint128
	taken bool
}

// ChecksumOf returns the checksum of b.
func ChecksumOf(b []byte) Checksum { return Checksum{xxh3.Hash128Seed(b, checksumSeed), true} }

// IsZero reports whether c is of no content.
func (c Checksum) IsZero() bool { return !c.taken }

// Checksummer computes the [Checksum] of a stream. The zero Checksummer is ready. It must not be copied after its first use.
type Checksummer struct {
	hasher xxh3.Hasher
	seeded bool
}

// Write implements [io.Writer]; it never fails.
func (c *Checksummer) Write(b []byte) (int, error) { return c.running().Write(b) }

// Sum returns the checksum of what was written so far.
func (c *Checksummer) Sum() Checksum { return Checksum{c.running().Sum128(), true} }

// Reset forgets what was written.
func (c *Checksummer) Reset() { c.running().Reset() }

func (c *Checksummer) running() *xxh3.Hasher {
	if !c.seeded {
		c.hasher.ResetSeed(checksumSeed)
		c.seeded = true
	}
	return &c.hasher
}
