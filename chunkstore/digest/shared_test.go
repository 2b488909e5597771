package digest

import (
	"math/rand/v2"
	"sync"
	"testing"
)

func TestSharedHashesEqualTheLibrary(t *testing.T) {
	data := make([]byte, 20*roundBytes)
	rand.NewChaCha8([32]byte{2}).Read(data)
	var writers sync.WaitGroup
	for i := range 6 * Lanes {
		writers.Go(func() {
			alg, r := Algorithm(1+i%2), rand.New(rand.NewPCG(uint64(i), 0))
			h, content := alg.NewShared(), data[i*1001:]
			for rest := content; len(rest) > 0; {
				n, _ := h.Write(rest[:min(len(rest), r.IntN(5*roundBytes))])
				rest = rest[n:]
			}
			if got, want := FromHash(alg, h), librarySum(alg, content); got != want {
				t.Errorf("writer %d: %s; want %s", i, got, want)
			}
			if got, want := OfShared(content), librarySum(SHA256, content); got != want {
				t.Errorf("OfShared of content %d = %s; want %s", i, got, want)
			}
		})
	}
	writers.Wait()
}
