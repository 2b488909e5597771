package ingest

import (
	"bytes"
	"errors"
	"io"
	"testing"

	"github.com/klauspost/compress/zstd"

	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

func TestCompressedPieces(t *testing.T) {
	text := bytes.Repeat([]byte("登记备份"), 1000)
	frame, size := zstd.EncodeTo(nil, text), uint32(len(text))
	large := zstd.EncodeTo(nil, make([]byte, 2*maxPlainBytes))
	for _, tt := range []struct {
		name    string
		data    []byte
		stated  uint32
		wantErr error
	}{
		{"as stated", frame, size, nil},
		{"not compressed", text, 0, nil},
		{"longer than stated", frame, size - 1, rpc.ErrInvalid},
		{"shorter than stated", frame, size + 1, rpc.ErrInvalid},
		{"cut off", frame[:len(frame)/2], size, rpc.ErrInvalid},
		{"no frame", text, size, rpc.ErrInvalid},
		{"no data", nil, size, rpc.ErrInvalid},
		{"past the limit", large, 2 * maxPlainBytes, rpc.ErrInvalid},
		{"past the limit, and stated as small", large, size, rpc.ErrInvalid},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var r fileReader
			err := r.take(&nodepb.FileData{Data: tt.data, PlainBytes: tt.stated, Last: true})
			if !errors.Is(err, tt.wantErr) || errors.Is(err, io.EOF) {
				t.Fatalf("take = %v; want %v", err, tt.wantErr)
			}
			if whole := bytes.Equal(r.rest, text) && r.last; whole != (err == nil) {
				t.Errorf("%d bytes are to be read, last: %t, after error %v", len(r.rest), r.last, err)
			}
		})
	}
}
