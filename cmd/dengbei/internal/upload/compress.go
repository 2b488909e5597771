package upload

import (
	"sync"

	"github.com/klauspost/compress/zstd"

	"dengbei/node/nodepb"
)

const (
	// minCompressed is from what size on a piece is worth compressing.
	minCompressed = 512
	// maxSkipped is how many pieces are sent as they are, at most, before the next attempt: 2 MiB.
	maxSkipped = 32
)

var encoder = sync.OnceValues(func() (*zstd.Encoder, error) {
	return zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithWindowSize(sendBytes), zstd.WithEncoderConcurrency(1),
		zstd.WithEncoderCRC(false)) // the centre compares the digests of the whole file
})

// compressing sends the pieces of files compressed while that saves an eighth. Each piece is compressed alone, so an upload resumes at any of them.
type compressing struct {
	submitStream
	frame   []byte
	skip    int // pieces until the next attempt
	backoff int // doubles with each attempt that fails

	within bool    // the next piece is not the first of its file
	magic  [4]byte // the first bytes of the last file
}

// compressIf returns stream itself for a centre that has not said that it takes compressed pieces.
func compressIf(taken bool, stream submitStream) submitStream {
	if !taken {
		return stream
	}
	return &compressing{submitStream: stream}
}

// Send implements [submitStream].
func (c *compressing) Send(m *nodepb.SubmitRequest) error {
	f := m.GetFile()
	if plain := f.GetData(); len(plain) >= minCompressed {
		if !c.within && c.magic != [4]byte(plain) { // a file of another kind
			c.magic, c.skip = [4]byte(plain), 0
		}
		shrunk, err := c.compress(plain)
		if err != nil {
			return err
		}
		if shrunk {
			f.Data, f.PlainBytes = c.frame, uint32(len(plain))
		}
	}
	c.within = !f.GetLast()
	return c.submitStream.Send(m)
}

// compress reports whether c.frame has plain, and is enough smaller.
func (c *compressing) compress(plain []byte) (bool, error) {
	if c.skip > 0 {
		c.skip--
		return false, nil
	}
	e, err := encoder()
	if err != nil {
		return false, err
	}
	if c.frame = e.EncodeAll(plain, c.frame[:0]); len(c.frame) <= len(plain)-len(plain)/8 {
		c.backoff = 0
		return true, nil
	}
	c.backoff = min(2*c.backoff+1, maxSkipped)
	c.skip = c.backoff
	return false, nil
}
