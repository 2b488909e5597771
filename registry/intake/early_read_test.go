package intake

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dengbei/chunkstore/digest"
)

// pause is an empty reader that does something between two others.
type pause func()

func (p pause) Read([]byte) (int, error) {
	p()
	return 0, io.EOF
}

func TestALargeFileIsReadBackWhileItArrives(t *testing.T) {
	const name, size = "recording.wav", earlyReadBytes + 10
	content := strings.Repeat("a", size)
	sub := submission("x", map[string]string{name: content})

	for place, changedAt := range map[string]int64{"nowhere": -1, "beginning": 5, "rest": earlyReadBytes + 5, "behind the end": size} {
		t.Run(place, func(t *testing.T) {
			dir := t.TempDir()
			q := openQuarantine(t, dir)
			q.settle = earlyReadBytes
			in := resume(t, q, sub)
			change := func() {
				f, err := os.OpenFile(filepath.Join(dir, in.partName(), payloadPath(0, name)), os.O_WRONLY, 0)
				must(t, err)
				_, err = f.WriteAt([]byte("b"), changedAt)
				must(t, errors.Join(err, f.Close()))
			}

			must(t, in.Put(t.Context(), 0, name, io.MultiReader(strings.NewReader(content[:10]), pause(func() {
				if place == "beginning" {
					change()
				}
			}), strings.NewReader(content[10:size-1]), pause(in.syncs.Wait), strings.NewReader(content[size-1:]))))
			if early := in.checks[0][0].early; early == nil || early.sizeBytes != earlyReadBytes {
				t.Errorf("%d bytes are not read back before the last one arrives", earlyReadBytes)
			}
			if changedAt > earlyReadBytes {
				change()
			}

			err := in.Commit(t.Context())
			if changedAt >= 0 {
				if !errors.Is(err, digest.ErrMismatch) || errors.Is(err, ErrRule) {
					t.Errorf("Commit = %v; want a mismatch that is not the sender's", err)
				}
				return
			}
			must(t, err)
			if q.Checksums(in.id)[0][0] != digest.ChecksumOf([]byte(content)) {
				t.Error("the checksum is not that of the whole file")
			}
		})
	}
}
