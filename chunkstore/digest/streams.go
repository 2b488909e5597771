package digest

import (
	"hash"
	"io"
	"sync"
)

// laneBytes is how much of each stream is read at a time.
const laneBytes = 128 << 10

var laneBuffers = sync.Pool{New: func() any { return new([Lanes][laneBytes]byte) }}

// Sums is what [ReadEach] has computed of a stream. With an error it has no digests, and the size is what was read before.
type Sums struct {
	SHA256, SM3 Digest // zero unless asked for
	Checksum    Checksum
	SizeBytes   int64
	Err         error // of opening, reading or closing
}

// stream is a lane of [ReadEach].
type stream struct {
	content  io.ReadCloser // nil: the lane is free
	sums     *Sums
	hashes   []hash.Hash
	checksum Checksummer
}

// ReadEach reads n streams, [Lanes] side by side, and returns their checksums and their digests of the given algorithms. It opens them in order.
func ReadEach(n int, open func(i int) (io.ReadCloser, error), algorithms ...Algorithm) []Sums {
	buffers := laneBuffers.Get().(*[Lanes][laneBytes]byte)
	defer laneBuffers.Put(buffers)
	all, streams := make([]Sums, n), make([]stream, min(n, Lanes))
	for i := range streams {
		for _, alg := range algorithms {
			streams[i].hashes = append(streams[i].hashes, alg.New())
		}
	}
	var hashes []hash.Hash
	var pieces [][]byte
	for next, busy := 0, 0; next < n || busy > 0; {
		hashes, pieces = hashes[:0], pieces[:0]
		for lane := range streams {
			s := &streams[lane]
			for ; s.content == nil && next < n; next++ {
				content, err := open(next)
				if all[next].Err = err; err == nil {
					s.content, s.sums = content, &all[next]
					busy++
				}
			}
			if s.content != nil {
				piece := s.read(buffers[lane][:])
				for _, h := range s.hashes {
					hashes, pieces = append(hashes, h), append(pieces, piece)
				}
			}
		}
		WriteEach(hashes, pieces)
		for lane := range streams {
			if s := &streams[lane]; s.content != nil && s.sums.Err != nil {
				s.end(algorithms)
				busy--
			}
		}
	}
	return all
}

func (s *stream) read(buf []byte) (piece []byte) {
	piece, s.sums.Err = fill(buf, s.content)
	s.sums.SizeBytes += int64(len(piece))
	s.checksum.Write(piece)
	return piece
}

// end completes the sums and frees the lane.
func (s *stream) end(algorithms []Algorithm) {
	if err := s.content.Close(); s.sums.Err == io.EOF {
		s.sums.Err = err
	}
	for i, alg := range algorithms {
		switch {
		case s.sums.Err != nil:
		case alg == SHA256:
			s.sums.SHA256 = FromHash(alg, s.hashes[i])
		default:
			s.sums.SM3 = FromHash(alg, s.hashes[i])
		}
		s.hashes[i].Reset()
	}
	if s.sums.Err == nil {
		s.sums.Checksum = s.checksum.Sum()
	}
	s.checksum.Reset()
	s.content = nil
}

// SM3Each returns the SM3 of n streams, or for each the error of opening or reading it, as [ReadEach] does.
func SM3Each(n int, open func(i int) (io.ReadCloser, error)) ([]Digest, []error) {
	sums, errs := make([]Digest, n), make([]error, n)
	for i, s := range ReadEach(n, open, SM3) {
		sums[i], errs[i] = s.SM3, s.Err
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
