package digest

import (
	"bytes"
	"cmp"
	"io"
	"io/fs"
	"math/rand/v2"
	"testing"
	"testing/iotest"
)

func TestSM3EachEqualsTheLibrary(t *testing.T) {
	noise := rand.NewChaCha8([32]byte{})
	r := rand.New(noise)
	for n := range 20 {
		contents := make([][]byte, n)
		for i := range contents {
			contents[i] = make([]byte, []int{0, 63, 1024, laneBytes, laneBytes + 1, r.IntN(5000), r.IntN(3 * laneBytes)}[r.IntN(7)])
			noise.Read(contents[i])
		}
		failures := map[int]error{3: fs.ErrNotExist, 9: io.ErrUnexpectedEOF}
		sums, errs := SM3Each(n, func(i int) (io.ReadCloser, error) {
			if i == 3 {
				return nil, failures[i]
			}
			return io.NopCloser(io.MultiReader(iotest.HalfReader(bytes.NewReader(contents[i])), iotest.ErrReader(cmp.Or(failures[i], io.EOF)))), nil
		})
		for i, b := range contents {
			if errs[i] != failures[i] || (sums[i] == OfSM3(b)) != (errs[i] == nil) {
				t.Errorf("stream %d of %d, %d bytes: %s, %v", i, n, len(b), sums[i], errs[i])
			}
		}
	}
}
