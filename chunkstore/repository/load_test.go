package repository

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"testing"

	"dengbei/chunkstore"
)

func TestLoadBlobs(t *testing.T) {
	r, files := newRepo(t, Options{})
	s := r.NewSession()
	defer s.Close()
	var ids []ID
	var contents [][]byte
	for i, size := range []int{1, 5000, 5000, 5001, 70_000, spanBytes + 1, 4000, 4000, 4000, 4000} {
		content := noise(fmt.Sprint(i), size)
		if i%2 == 0 { // compressed
			content = text(fmt.Sprint(i), size)
		}
		id, _, err := s.SaveBlob(t.Context(), DataBlob, content)
		must(t, err)
		ids, contents = append(ids, id), append(contents, content)
	}
	must(t, s.Flush(t.Context()))
	slices.Reverse(ids) // so that each is decoded after the one behind it
	slices.Reverse(contents)
	ids, contents = append(ids, ids[1], ids[1]), append(contents, contents[1], contents[1])
	all := slices.Concat(contents...)

	check := func(name string, room []byte, lacking int) {
		t.Helper()
		for i, got := range r.LoadBlobs(t.Context(), room, ids) {
			if (got == nil) != (i == lacking) || got != nil && !bytes.Equal(got, contents[i]) {
				t.Errorf("%s: blob %d has %d bytes; want its %d, and only blob %d missing", name, i, len(got), len(contents[i]), lacking)
			}
		}
	}
	room := make([]byte, len(all))
	if check("sound", room, -1); !bytes.Equal(room, all) {
		t.Error("the contents do not lie one behind the other")
	}
	check("too little room", room[:len(all)-1], len(ids)-1)

	damaged := r.Locate(DataBlob, ids[2])[0]
	rot(t, files, damaged.Pack, int64(damaged.Blob.Offset)+100)
	check("a flipped bit", room, 2)
}

// An envelope may be authentic and hold another content than its ID says.
func TestLoadBlobsComparesWithTheID(t *testing.T) {
	r, files := newRepo(t, Options{})
	s := r.NewSession()
	defer s.Close()
	content := noise("a", 5000)
	id, _, err := s.SaveBlob(t.Context(), DataBlob, content)
	must(t, err)
	must(t, s.Flush(t.Context()))
	content[0] ^= 1
	r.files = swapped{files, r.master.sealed(nil, content)}
	if got := r.LoadBlobs(t.Context(), make([]byte, 5000), []ID{id}); got[0] != nil {
		t.Error("a blob with a flipped bit is loaded")
	}
}

// swapped answers every read of a range with one envelope.
type swapped struct {
	Files
	envelope []byte
}

func (s swapped) ReadRange(_ context.Context, _ chunkstore.Name, _ int64, buf []byte) error {
	copy(buf, s.envelope)
	return nil
}
