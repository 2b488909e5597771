package objectstore

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"strings"
	"testing"

	"dengbei/chunkstore"
	"dengbei/chunkstore/chunktest"
	"dengbei/chunkstore/digest"
	"dengbei/deploy/e2e/network"
	"dengbei/node/internal/store/volumes"
)

func testRot(t *testing.T, store *network.ObjectStore, f *files) {
	ctx := t.Context()
	chunktest.Must(t, f.bucket.WriteMark(ctx, []byte("mark")))
	for _, size := range []int{2000, 2_500_000} {
		content := chunktest.Noise(fmt.Sprint("rots", size), size)
		name := put(t, f, chunkstore.Pack, content)
		key, _ := f.key(name)
		store.Rot(t, key)
		if err := f.Verify(ctx, name); !errors.Is(err, digest.ErrMismatch) || chunkstore.Unreached(err) {
			t.Fatalf("Verify of %d bytes = %v; want ErrMismatch", size, err)
		}
		chunktest.Must(t, f.Quarantine(name))
		if _, err := f.Stat(name); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("after Quarantine: Stat = %v; want fs.ErrNotExist", err)
		}
		in, err := f.Receive(name, int64(size), false)
		chunktest.Must(t, err)
		_, err = in.Write(content)
		chunktest.Must(t, errors.Join(err, in.Commit(ctx)))
		_, err = f.Stat(name)
		chunktest.Must(t, err)
	}
}

func TestRepliesThatBreakOff(t *testing.T) {
	content := chunktest.Noise("content", 5000)
	name := chunktest.NameOf(chunkstore.Pack, content)
	for _, tt := range []struct {
		name           string
		piece, badByte int
		storeDown      bool
		want           error
	}{
		{"an unsteady link is resumed", 1000, 5000, false, nil},
		{"a very bad link is no damage", 10, 5000, false, volumes.ErrUnreachable},
		{"always at the same byte is damage", 1000, 2500, false, digest.ErrMismatch},
		{"unless the store serves nothing else", 5000, 2500, true, volumes.ErrUnreachable},
	} {
		f := scripted(t, func(w http.ResponseWriter, r *http.Request) {
			if strings.HasSuffix(r.URL.Path, volumes.MarkName) {
				if tt.storeDown {
					w.Header().Set("Content-Length", "1")
				}
				return
			}
			off := 0
			fmt.Sscanf(r.Header.Get("Range"), "bytes=%d-", &off)
			w.Header().Set("Content-Range", fmt.Sprintf("bytes %d-4999/5000", off))
			w.Header().Set("Content-Length", fmt.Sprint(len(content)-off))
			w.Write(content[off:min(off+tt.piece, tt.badByte)])
		})
		buf := make([]byte, len(content)-7)
		for _, err := range []error{f.Verify(t.Context(), name), f.ReadRange(t.Context(), name, 7, buf)} {
			if !errors.Is(err, tt.want) || err == nil && !bytes.Equal(buf, content[7:]) {
				t.Errorf("%s: reading = %v; want %v", tt.name, err, tt.want)
			}
		}
	}
}
