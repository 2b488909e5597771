package upload

import (
	"bytes"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing"

	"github.com/klauspost/compress/zstd"

	"dengbei/cmd/dengbei/internal/clitest"
	"dengbei/node/nodepb"
)

// wire counts what is sent, and restores the content as a centre does.
type wire struct {
	content               []byte
	sentBytes, compressed int
}

func (w *wire) Send(m *nodepb.SubmitRequest) (err error) {
	data := m.GetFile().GetData()
	w.sentBytes += len(data)
	if size := int(m.GetFile().GetPlainBytes()); size > 0 {
		w.compressed++
		data, err = zstd.DecodeTo(nil, data)
		data = data[:size]
	}
	w.content = append(w.content, data...)
	return err
}

func TestCompressionWhereItPays(t *testing.T) {
	text := bytes.Repeat([]byte("INSERT INTO 登记 VALUES (1);\n"), 200_000)
	noise := make([]byte, 10*sendBytes)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
	for _, tt := range []struct {
		name       string
		give       []byte
		taken      bool
		compressed bool
		mostBytes  int
	}{
		{"text", text, true, true, len(text) / 100},
		{"text for a centre of the release", text, false, false, len(text)},
		{"a scan", noise, true, false, len(noise)},
		{"text after a scan", slices.Concat(noise, text), true, true, 2 * len(noise)},
	} {
		t.Run(tt.name, func(t *testing.T) {
			dir := t.TempDir()
			clitest.WriteFile(t, filepath.Join(dir, "a.bin"), tt.give)
			var w wire
			var progress int64
			if err := packFolders(t, dir).sendFiles(compressIf(tt.taken, &w), nil, func(n int64) { progress = n }); err != nil {
				t.Fatal(err)
			}
			if !bytes.Equal(w.content, tt.give) || progress != int64(len(tt.give)) {
				t.Errorf("%d bytes arrive, progress %d; want the %d of the file", len(w.content), progress, len(tt.give))
			}
			if w.sentBytes > tt.mostBytes || w.compressed > 0 != tt.compressed {
				t.Errorf("%d bytes sent, %d pieces compressed; want at most %d, compressed: %t", w.sentBytes, w.compressed, tt.mostBytes, tt.compressed)
			}
		})
	}
}

func TestCompressionIsTriedAgainForAnotherKindOfFile(t *testing.T) {
	var w wire
	c, random := &compressing{submitStream: &w}, rand.NewChaCha8([32]byte{})
	send := func(content []byte) {
		if err := c.Send(&nodepb.SubmitRequest{Part: &nodepb.SubmitRequest_File{File: &nodepb.FileData{Data: content, Last: true}}}); err != nil {
			t.Fatal(err)
		}
	}
	for range 3 {
		scan := make([]byte, 4096)
		_, _ = random.Read(scan[copy(scan, "\xff\xd8\xff\xe0"):])
		send(scan)
	}
	if c.backoff != 3 {
		t.Errorf("backoff after three scans = %d; want that of two attempts", c.backoff)
	}
	if send(bytes.Repeat([]byte("text "), 1000)); w.compressed != 1 {
		t.Error("a text after scans is not compressed")
	}
}
