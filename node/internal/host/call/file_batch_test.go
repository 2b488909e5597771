package call

import (
	"testing"

	"github.com/klauspost/compress/zstd"

	"dengbei/node/nodepb"
)

func FuzzFileBatch(f *testing.F) {
	f.Add([]byte("abc"), uint32(0), uint32(1), uint32(2))
	f.Add(zstd.EncodeTo(nil, []byte("abc")), uint32(3), uint32(3), uint32(0))
	f.Fuzz(func(t *testing.T, data []byte, plainBytes, first, second uint32) {
		var b FileBatch
		if b.Take(&nodepb.FileData{Data: data, PlainBytes: plainBytes, BatchBytes: []uint32{first, second}, Last: true}) != nil {
			return
		}
		if len(b.Next().GetFile().GetData()) != int(first) || len(b.Next().GetFile().GetData()) != int(second) || len(b.data) > 0 {
			t.Error("the files are not the stated ones")
		}
	})
}
