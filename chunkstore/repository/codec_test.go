package repository

import (
	"bytes"
	"testing"
)

// The room that zstd gets beyond a content is for its speed, and never for more content.
func TestDecompressKeepsToTheLength(t *testing.T) {
	k, err := newCodec(CompressFast)
	must(t, err)
	plain := text("a", 3000)
	frame := k.encoder.EncodeAll(plain, nil)
	for _, room := range []int{0, len(plain), len(plain) + 1, 2 * len(plain)} {
		if got, err := k.decompress(make([]byte, room), frame, len(plain)); err != nil || !bytes.Equal(got, plain) {
			t.Errorf("with room for %d bytes: %d bytes, %v; want the content", room, len(got), err)
		}
		if got, err := k.decompress(make([]byte, room), frame, len(plain)-1); err == nil {
			t.Errorf("with room for %d bytes: %d bytes, which is more than was allowed", room, len(got))
		}
	}
}
