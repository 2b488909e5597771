package ingest

import (
	"fmt"
	"slices"
	"sync"

	"github.com/klauspost/compress/zstd"

	"dengbei/node/rpc"
)

// maxPlainBytes is what one compressed message of an upload may hold.
const maxPlainBytes = 1 << 20

// decoder never writes past the capacity that it is given.
var decoder = sync.OnceValues(func() (*zstd.Decoder, error) {
	return zstd.NewReader(nil, zstd.WithDecodeAllCapLimit(true), zstd.WithDecoderMaxMemory(8*maxPlainBytes))
})

// decompress returns the content of a zstd frame, which must have the stated size, in room's memory if that is large enough.
func decompress(room, frame []byte, sizeBytes uint32) ([]byte, error) {
	if sizeBytes > maxPlainBytes {
		return nil, fmt.Errorf("a compressed piece of %d bytes, at most %d: %w", sizeBytes, maxPlainBytes, rpc.ErrInvalid)
	}
	d, err := decoder()
	if err != nil {
		return nil, err
	}
	const slack = 16 // lets the decoder copy in whole words
	plain, err := d.DecodeAll(frame, slices.Grow(room[:0], int(sizeBytes)+slack))
	if err != nil {
		return nil, fmt.Errorf("a compressed piece cannot be read (%s): %w", err.Error(), rpc.ErrInvalid) // not wrapped: it may be io.EOF
	}
	if len(plain) != int(sizeBytes) {
		return nil, fmt.Errorf("a compressed piece has %d bytes, stated are %d: %w", len(plain), sizeBytes, rpc.ErrInvalid)
	}
	return plain, nil
}
