package repository

import (
	"cmp"
	"context"
	"slices"

	"dengbei/chunkstore/digest"
)

// Blobs of a pack are read together if they lie within spanBytes, with at most gapBytes between them.
const spanBytes, gapBytes = 1 << 20, 32 << 10

// slot is a blob that is being loaded.
type slot struct {
	Location
	room    []byte  // as long as its content, with the capacity for the blobs behind it
	content *[]byte // is set once it is decoded
}

func (s slot) end() int64 { return int64(s.Blob.Offset) + int64(s.Blob.Length) }

// LoadBlobs is [Repository.LoadBlob] for many data blobs: it reads neighbours together and hashes all side by side. The contents lie one
// behind the other from the start of room. One is nil if it does not fit, or if its first place does not yield it: LoadBlob then tries the
// other places, heals, and gives the error.
func (r *Repository) LoadBlobs(ctx context.Context, room []byte, ids []ID) [][]byte {
	contents, slots := make([][]byte, len(ids)), make([]slot, 0, len(ids))
	var places []Location
	for i, id := range ids {
		places = r.index.lookup(places[:0], DataBlob, id)
		if len(places) > 0 && places[0].Blob.check() == nil && places[0].Blob.PlainBytes() <= int64(len(room)) {
			n := places[0].Blob.PlainBytes()
			slots, room = append(slots, slot{places[0], room[:n:len(room)], &contents[i]}), room[n:]
		}
	}
	slices.SortFunc(slots, func(a, b slot) int {
		return cmp.Or(a.Pack.ID.Compare(b.Pack.ID), cmp.Compare(a.Blob.Offset, b.Blob.Offset))
	})
	for len(slots) > 0 {
		first, n := slots[0], 1
		for ; n < len(slots) && slots[n].Pack == first.Pack && slots[n].end()-int64(first.Blob.Offset) <= spanBytes; n++ {
			if gap := int64(slots[n].Blob.Offset) - slots[n-1].end(); gap < 0 || gap > gapBytes { // decoding overwrites an envelope
				break
			}
		}
		r.loadSpan(ctx, slots[:n])
		slots = slots[n:]
	}
	for i, sum := range digest.OfEach(contents) {
		if IDOf(sum) != ids[i] {
			contents[i] = nil
		}
	}
	return contents
}

// loadSpan decodes blobs that follow each other in a pack. It does not hash them.
func (r *Repository) loadSpan(ctx context.Context, slots []slot) {
	from := int64(slots[0].Blob.Offset)
	size := int(slots[len(slots)-1].end() - from)
	buf := r.buffers.borrow(size)
	defer r.buffers.giveBack(buf)
	span := (*buf)[:size]
	if r.files.ReadRange(ctx, slots[0].Pack, from, span) != nil {
		return
	}
	for _, s := range slots {
		var saved [zstdSlack]byte // zstd writes beyond a content, where the next one may lie already
		behind := s.room[len(s.room):cap(s.room)]
		copy(saved[:], behind)
		b, err := r.unseal(s.room, span[int64(s.Blob.Offset)-from:][:s.Blob.Length], s.Blob)
		copy(behind, saved[:])
		if err == nil && len(b) == len(s.room) {
			*s.content = s.room
		}
	}
}
