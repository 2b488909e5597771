package suspect

import (
	"bytes"
	"math"
	"math/bits"

	"github.com/zeebo/xxh3"
)

// Chunks cannot tell a busy night from an attack: a change in every hundredth row touches them all. So versions are compared by rows.
// The rows are spread over buckets by their hashes, and each bucket keeps its lowest (one-permutation MinHash). Of two versions, the lower
// value in a bucket is then a random one of all their rows, and shows whether both have it.

const (
	buckets = 256

	// minSampled is how many buckets a share needs to mean something.
	minSampled = 32

	// longLine is the length from which a line is taken for many rows, as mysqldump writes them.
	longLine = 4 << 10
)

var rowSeparator = []byte("),(")

// sketch has a rank for each bucket: 0 without a row, and higher for a lower hash.
type sketch [buckets]uint16

func (s *sketch) addLine(line []byte) {
	if len(line) < longLine {
		s.addRow(line)
		return
	}
	for row := range bytes.SplitSeq(line, rowSeparator) {
		s.addRow(row)
	}
}

// addRow keeps a hash like a floating-point number, since the lowest of millions has only zeros at its beginning.
func (s *sketch) addRow(row []byte) {
	const mantissaBits = 10
	sum := xxh3.Hash(row)
	bucket, value := sum%buckets, sum|(buckets-1)

	zeros := bits.LeadingZeros64(value)
	mantissa := ^value << (zeros + 1) >> (64 - mantissaBits)
	s[bucket] = max(s[bucket], uint16(zeros+1)<<mantissaBits|uint16(mantissa))
}

// change is how a version differs from an earlier one, in shares of their different rows.
type change struct {
	added, removed float64
	isReliable     bool
}

// replaced is the share of rows that have made way for others. Growth alone loses nothing, and shrinking has a verdict of its own.
func (c change) replaced() float64 { return min(c.added, c.removed) }

func (c change) addedPercent() uint32 { return uint32(math.Round(100 * c.added)) }

func (s *sketch) since(earlier *sketch) change {
	var added, removed, kept float64
	for i := range s {
		switch {
		case s[i] > earlier[i]:
			added++
		case s[i] < earlier[i]:
			removed++
		case s[i] != 0:
			kept++
		}
	}
	return change{added / max(added+kept, 1), removed / max(removed+kept, 1), removed+kept >= minSampled}
}
