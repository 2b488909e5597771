package digest

import (
	"math/rand/v2"
	"slices"
	"testing"
)

// TestPairs compares with the libraries: every length around the end of a block, contents that are too large to be kept, and some that are given up.
func TestPairs(t *testing.T) {
	const maxQueuedBytes = 1 << 19
	source := rand.NewChaCha8([32]byte{})
	r, data := rand.New(source), make([]byte, 2*maxQueuedBytes)
	source.Read(data)
	var sizes []int
	for n := range queueLength + 200 {
		sizes = append(sizes, n%300)
	}
	for range 100 {
		sizes = append(sizes, r.IntN(1<<r.IntN(19)))
	}
	sizes = append(sizes, maxQueuedBytes, maxQueuedBytes+1, maxQueuedBytes, maxQueuedBytes-1, maxQueuedBytes)
	p := Pairs{RoomBytes: 4 * maxQueuedBytes}
	for _, count := range []int{0, 1, 2, 9, len(sizes)} {
		got, want := make([][2]Digest, count), make([][2]Digest, count)
		for i, size := range sizes[len(sizes)-count:] {
			if i%7 == 0 {
				p.Begin()
				p.Write(data[:size])
			}
			p.Begin()
			one := NewPair()
			for piece := range slices.Chunk(data[r.IntN(1000):][:size], 1+r.IntN(100_000)) {
				p.Write(piece)
				one.Write(piece)
			}
			p.End(&got[i][0], &got[i][1])
			want[i][0], want[i][1] = one.Sums()
		}
		p.Flush()
		for i := range got {
			if got[i] != want[i] {
				t.Fatalf("content %d of %d, of %d bytes: %v; want %v", i, count, sizes[len(sizes)-count+i], got[i], want[i])
			}
		}
	}
}

func BenchmarkPairs(b *testing.B) {
	content := make([]byte, 50_000)
	p := Pairs{RoomBytes: 4 << 20}
	var sha256, sm3 Digest
	for name, hash := range map[string]func(){
		"together": func() { p.Begin(); p.Write(content); p.End(&sha256, &sm3) },
		"each":     func() { one := NewPair(); one.Write(content); one.Sums() },
	} {
		b.Run(name, func(b *testing.B) {
			b.SetBytes(int64(len(content)))
			for b.Loop() {
				hash()
			}
		})
	}
}
