package digest

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"hash"
	"io"
	"math/rand/v2"
	"testing"

	"github.com/emmansun/gmsm/sm3"
)

// eachPath yields a name for each way in which this processor can compute alg, while that way is chosen.
func eachPath(alg Algorithm) func(func(string) bool) {
	return func(yield func(string) bool) {
		defer func(before *kernel) { chosen[alg] = before }(chosen[alg])
		for i, k := range append([]*kernel{nil}, kernels(alg)...) {
			if chosen[alg] = k; !yield(fmt.Sprintf("%s/path%d", alg, i)) {
				return
			}
		}
	}
}

func librarySum(alg Algorithm, b []byte) Digest {
	if alg == SHA256 {
		return Digest{alg, sha256.Sum256(b)}
	}
	return Digest{alg, sm3.Sum(b)}
}

func sumEachOf(alg Algorithm, contents [][]byte) []Digest {
	if alg == SHA256 {
		return OfEach(contents)
	}
	return SM3OfEach(contents)
}

// randomPieces have the lengths at which padding and steps change, and all alignments.
func randomPieces(r *rand.Rand, data []byte, n int) [][]byte {
	pieces := make([][]byte, n)
	for i := range pieces {
		sizes := []int{0, r.IntN(200), 1000 + r.IntN(200), 64 * r.IntN(40), r.IntN(9000), maxStepBytes - 64 + r.IntN(200), r.IntN(len(data) - 64)}
		pieces[i] = data[r.IntN(64):][:sizes[r.IntN(len(sizes))]]
	}
	return pieces
}

func TestEveryPathEqualsTheLibrary(t *testing.T) {
	noise := rand.NewChaCha8([32]byte{})
	r, data := rand.New(noise), make([]byte, 3*maxStepBytes)
	noise.Read(data)
	for _, alg := range []Algorithm{SHA256, SM3} {
		if len(kernels(alg)) > 0 && kernels(alg)[0] == nil {
			t.Fatalf("the library's %s no longer marshals its state as expected", alg)
		}
		for path := range eachPath(alg) {
			for n := range 25 {
				contents := randomPieces(r, data, n)
				for size := range 130 * (n % 2) {
					contents = append(contents, data[n:][:size])
				}
				for i, got := range sumEachOf(alg, contents) {
					if got != librarySum(alg, contents[i]) {
						t.Fatalf("%s: content %d of %d, %d bytes: %s", path, i, len(contents), len(contents[i]), got)
					}
				}
				checkWriteEach(t, path, r, data, n)
			}
		}
	}
}

func checkWriteEach(t *testing.T, path string, r *rand.Rand, data []byte, n int) {
	algs, hashes, written := make([]Algorithm, n), make([]hash.Hash, n), make([][]byte, n)
	for i := range hashes {
		algs[i] = Algorithm(1 + r.IntN(2))
		hashes[i] = algs[i].New()
	}
	for range 3 {
		pieces := randomPieces(r, data, n)
		WriteEach(hashes, pieces)
		for i, p := range pieces {
			written[i] = append(written[i], p...)
		}
	}
	for i, h := range hashes {
		if got := FromHash(algs[i], h); got != librarySum(algs[i], written[i]) {
			t.Fatalf("%s: running hash %d of %d, %d bytes: %s", path, i, n, len(written[i]), got)
		}
	}
}

func TestShortMessagesOnEveryPath(t *testing.T) {
	for path := range eachPath(SHA256) {
		t.Run(path, func(t *testing.T) {
			TestSumEach(t)
			TestSumEachBehind(t)
		})
	}
}

func TestReadEachTakesAllSumsInOnePass(t *testing.T) {
	noise := rand.NewChaCha8([32]byte{1})
	data := make([]byte, 3*laneBytes)
	noise.Read(data)
	contents := randomPieces(rand.New(noise), data, 40)
	open := func(i int) (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(contents[i])), nil }
	for i, got := range ReadEach(len(contents), open, SHA256, SM3) {
		b := contents[i]
		if want := (Sums{librarySum(SHA256, b), librarySum(SM3, b), ChecksumOf(b), int64(len(b)), nil}); got != want {
			t.Errorf("stream %d: %+v; want %+v", i, got, want)
		}
	}
}

func TestChecksumSeesEveryFlippedBit(t *testing.T) {
	data := make([]byte, 2500)
	rand.NewChaCha8([32]byte{}).Read(data)
	var stream Checksummer
	for size := range data {
		stream.Reset()
		stream.Write(data[:size/3])
		stream.Write(data[size/3 : size])
		if whole := ChecksumOf(data[:size]); stream.Sum() != whole || whole.IsZero() {
			t.Fatalf("%d bytes: %v in pieces, %v at once", size, stream.Sum(), whole)
		}
	}
	sound := ChecksumOf(data)
	for bit := range 8 * len(data) {
		data[bit/8] ^= 1 << (bit % 8)
		if ChecksumOf(data) == sound {
			t.Errorf("bit %d is not seen", bit)
		}
		data[bit/8] ^= 1 << (bit % 8)
	}
}

// BenchmarkLanes has the library as path 0, and then the kernels from the fastest on.
func BenchmarkLanes(b *testing.B) {
	for _, alg := range []Algorithm{SHA256, SM3} {
		for path := range eachPath(alg) {
			for _, n := range []int{2, 3, Lanes} {
				contents := make([][]byte, n)
				for i := range contents {
					contents[i] = make([]byte, laneBytes)
				}
				b.Run(fmt.Sprint(path, "/", n), func(b *testing.B) {
					b.SetBytes(int64(n * laneBytes))
					for b.Loop() {
						sumEachOf(alg, contents)
					}
				})
			}
		}
	}
}
