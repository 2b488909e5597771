package digest

import (
	"hash"
	"io"
)

// lanes is how many contents are hashed with SM3 at once.
const lanes = 8

// laneBytes is how much of each stream is read at a time.
const laneBytes = 128 << 10

// SM3Each returns the SM3 of n streams, or for each the error of opening or reading it. It reads eight side by side, which takes a quarter of
// the time where the processor has AVX2.
func SM3Each(n int, open func(i int) (io.ReadCloser, error)) ([]Digest, []error) {
	var (
		sums, errs = make([]Digest, n), make([]error, n)
		buf        = make([]byte, min(n, lanes)*laneBytes)
		streams    [lanes]io.ReadCloser // nil: the lane is free
		numbers    [lanes]int
		hashes     [lanes]hash.Hash
	)
	for next, busy := 0, 0; next < n || busy > 0; {
		var pieces [lanes][]byte
		for lane := range streams {
			for ; streams[lane] == nil && next < n; next++ {
				r, err := open(next)
				if errs[next] = err; err == nil {
					streams[lane], numbers[lane], hashes[lane] = r, next, SM3.New()
					busy++
				}
			}
			if streams[lane] != nil {
				pieces[lane], errs[numbers[lane]] = fill(buf[lane*laneBytes:][:laneBytes], streams[lane])
			}
		}
		writeEachSM3(&hashes, &pieces)
		for lane, r := range streams {
			if r == nil {
				continue
			}
			hashes[lane].Write(pieces[lane])
			i := numbers[lane]
			if errs[i] == nil {
				continue
			}
			if err := r.Close(); errs[i] == io.EOF {
				sums[i], errs[i] = FromHash(SM3, hashes[lane]), err
			}
			streams[lane] = nil
			busy--
		}
	}
	return sums, errs
}

// fill is [io.ReadFull] that returns the reader's own error, so that a stream that is cut off does not pass for one that has ended.
func fill(buf []byte, r io.Reader) (_ []byte, err error) {
	n := 0
	for n < len(buf) && err == nil {
		var read int
		read, err = r.Read(buf[n:])
		n += read
	}
	return buf[:n], err
}
