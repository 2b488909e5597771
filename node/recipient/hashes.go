package recipient

import (
	"hash"
	"sync"

	"dengbei/chunkstore/digest"
)

// hashes are taken of one file after the other, as it arrives. Each digest is computed on a goroutine of its own, while the next piece comes.
type hashes struct {
	digests map[digest.Algorithm]hash.Hash
	piece   []byte // that is being hashed
	running sync.WaitGroup
}

// reset begins a file, of which these digests are taken.
func (h *hashes) reset(algorithms ...digest.Algorithm) {
	h.running.Wait()
	h.digests = map[digest.Algorithm]hash.Hash{}
	for _, alg := range algorithms {
		h.digests[alg] = alg.New()
	}
}

// Write implements [io.Writer]; it never fails.
func (h *hashes) Write(b []byte) (int, error) {
	h.running.Wait()
	h.piece = append(h.piece[:0], b...)
	for _, d := range h.digests {
		h.running.Go(func() { digest.WriteEach([]hash.Hash{d}, [][]byte{h.piece}) })
	}
	return len(b), nil
}

// sum returns a digest of the file, or zero if that is not taken.
func (h *hashes) sum(alg digest.Algorithm) digest.Digest {
	if h.running.Wait(); h.digests[alg] == nil {
		return digest.Digest{}
	}
	return digest.FromHash(alg, h.digests[alg])
}
