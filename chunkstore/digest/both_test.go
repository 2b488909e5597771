package digest

import (
	"bytes"
	"crypto/sha256"
	"hash"
	"math/rand/v2"
	"testing"
)

// TestWriteBoth compares with what the two hashes do alone, for all ways in which their blocks can lie.
func TestWriteBoth(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	data := make([]byte, 40<<10)
	for i := range data {
		data[i] = byte(r.Uint32())
	}
	for range 2000 {
		var got, want [2]hash.Hash
		alg := [2]Algorithm{SHA256, SHA256}
		if r.IntN(20) == 0 {
			alg[r.IntN(2)] = SM3
		}
		for i := range got {
			got[i], want[i] = alg[i].New(), alg[i].New()
		}
		var sizes []int
		for range 1 + r.IntN(4) {
			var p [2][]byte
			for i := range p {
				at := r.IntN(64)
				p[i] = data[at : at+r.IntN(len(data)-at)]
				if r.IntN(4) == 0 {
					p[i] = p[i][:min(len(p[i]), r.IntN(200))]
				}
				want[i].Write(p[i])
				sizes = append(sizes, len(p[i]))
			}
			WriteBoth(got[0], p[0], got[1], p[1])
		}
		for i := range got {
			if g, w := got[i].Sum(nil), want[i].Sum(nil); !bytes.Equal(g, w) {
				t.Fatalf("WriteBoth of pieces of %d bytes: hash %d (%s) is %x; want %x", sizes, i, alg[i], g, w)
			}
		}
	}
}

func FuzzWriteBoth(f *testing.F) {
	f.Add(bytes.Repeat([]byte("a"), 5000), uint16(17), uint16(2000))
	f.Fuzz(func(t *testing.T, data []byte, first, cut uint16) {
		at, begun := int(cut)%(len(data)+1), int(first)%(len(data)+1)
		a, b := sha256.New(), sha256.New()
		a.Write(data[:begun])
		WriteBoth(a, data[at:], b, data[:at])
		wantA, wantB := sha256.New(), sha256.Sum256(data[:at])
		wantA.Write(data[:begun])
		wantA.Write(data[at:])
		if got := a.Sum(nil); !bytes.Equal(got, wantA.Sum(nil)) {
			t.Errorf("first hash after %d bytes and %d more: %x", begun, len(data)-at, got)
		}
		if got := b.Sum(nil); !bytes.Equal(got, wantB[:]) {
			t.Errorf("second hash of %d bytes: %x; want %x", at, got, wantB)
		}
	})
}

func BenchmarkWriteBoth(b *testing.B) {
	p, q := make([]byte, 1<<20), make([]byte, 1<<20)
	h, g := SHA256.New(), SHA256.New()
	for name, write := range map[string]func(){
		"both": func() { WriteBoth(h, p, g, q) },
		"each": func() { h.Write(p); g.Write(q) },
	} {
		b.Run(name, func(b *testing.B) {
			b.SetBytes(2 << 20)
			for b.Loop() {
				write()
			}
		})
	}
}

func TestSumEachBehind(t *testing.T) {
	source := rand.NewChaCha8([32]byte{})
	for _, before := range []int{1, 64, 65, 128} {
		for size := range 130 {
			prefix, data, sums := make([]byte, before), make([]byte, 3*size), make([][Size]byte, 3)
			source.Read(prefix)
			source.Read(data)
			SumEachBehind(sums, prefix, data)
			for i, got := range sums {
				if want := sha256.Sum256(append(prefix, data[i*size:][:size]...)); got != want {
					t.Fatalf("message %d with %d bytes behind %d: %x; want %x", i, size, before, got, want)
				}
			}
		}
	}
}

func TestSumTwo(t *testing.T) {
	data := make([]byte, 400)
	rand.NewChaCha8([32]byte{}).Read(data)
	for n := range 200 {
		for m := range 200 {
			a, b := data[:n], data[200:][:m]
			if got, want := SumTwo(a, b), [2][Size]byte{sha256.Sum256(a), sha256.Sum256(b)}; got != want {
				t.Fatalf("%d and %d bytes: %x; want %x", n, m, got, want)
			}
		}
	}
}

func TestSumEach(t *testing.T) {
	source := rand.NewChaCha8([32]byte{})
	for size := range 200 {
		for n := range 6 {
			data, sums := make([]byte, n*size), make([][Size]byte, n)
			source.Read(data)
			SumEach(sums, data)
			for i, got := range sums {
				if want := sha256.Sum256(data[i*size:][:size]); got != want {
					t.Fatalf("message %d of %d with %d bytes: %x; want %x", i, n, size, got, want)
				}
			}
		}
	}
}
