package digest

import (
	"bytes"
	"hash"
	"math/rand/v2"
	"testing"
)

// FuzzWriteAlone compares with the library, wherever in a block a piece begins and ends.
func FuzzWriteAlone(f *testing.F) {
	data := make([]byte, 10_000)
	rand.NewChaCha8([32]byte{}).Read(data)
	for before := range uint8(2 * blockBytes) {
		f.Add(data[:len(data)-5*int(before)], before)
	}

	f.Fuzz(func(t *testing.T, data []byte, before uint8) {
		for _, alg := range []Algorithm{SHA256, SM3} {
			got, want := alg.New(), alg.New()
			cut := min(int(before), len(data))
			got.Write(data[:cut])
			writeAlone(got, data[cut:])
			writeAlone(got, data)
			want.Write(data)
			want.Write(data)
			if g, w := got.Sum(nil), want.Sum(nil); !bytes.Equal(g, w) {
				t.Errorf("%s of twice %d bytes, cut at %d = %x; want %x", alg, len(data), cut, g, w)
			}
		}
	})
}

func BenchmarkOneSM3(b *testing.B) {
	p, h := make([]byte, partBytes), SM3.New()
	for name, write := range map[string]func(hash.Hash, []byte){"ours": writeAlone, "library": func(h hash.Hash, p []byte) { h.Write(p) }} {
		b.Run(name, func(b *testing.B) {
			b.SetBytes(partBytes)
			for b.Loop() {
				write(h, p)
			}
		})
	}
}
