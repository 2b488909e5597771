package series

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"testing"

	"dengbei/chunkstore/digest"
	"dengbei/node/rpc"
)

func TestChunkOfOtherBytesIsLostWithOrWithoutItsChecksum(t *testing.T) {
	dir, content := t.TempDir(), []byte(rand.Text())
	e, err := encoder()
	if err != nil {
		t.Fatal(err)
	}
	for _, flip := range []byte{0, 1} {
		stored := append([]byte{content[0] ^ flip}, content[1:]...)
		c := chunk{ID: sha256.Sum256(content), SizeBytes: int32(len(content))}
		w, err := appendFrames(dir, 0)
		if err != nil {
			t.Fatal(err)
		}
		c.Frame, err = w.add(c.ID, e.EncodeAll(stored, nil))
		c.Frame.checksum = digest.ChecksumOf(content)
		if err := errors.Join(err, w.close(), (&chunkList{Files: []listedFile{{Chunks: []chunk{c}}}}).save(dir)); err != nil {
			t.Fatal(err)
		}
		restarted, err := loadList(dir)
		if err != nil || !restarted.Files[0].Chunks[0].Frame.checksum.IsZero() {
			t.Fatalf("loadList = %v; want a list without checksums", err)
		}
		for _, c := range []chunk{c, restarted.Files[0].Chunks[0]} {
			if got, err := readFrame(dir, &c, nil); errors.Is(err, rpc.ErrLost) != (flip == 1) || flip == 0 && !bytes.Equal(got, content) {
				t.Errorf("with %d bits flipped, readFrame = %q, %v", flip, got, err)
			}
		}
	}
}
