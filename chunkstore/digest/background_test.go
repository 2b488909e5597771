package digest

import (
	"hash"
	"math/rand/v2"
	"testing"
	"testing/synctest"
)

// gated is a hash that takes nothing until its gate is closed.
type gated struct {
	hash.Hash
	gate chan struct{}
}

func (g gated) Write(b []byte) (int, error) {
	<-g.gate
	return g.Hash.Write(b)
}

func TestPairRunsAheadOfItsSM3ByABoundedAmount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, gate := NewPair(), make(chan struct{})
		p.sm.hash = gated{p.sm.hash, gate}
		const parts = 2 * partsAhead
		written := make(chan struct{}, parts)
		go func() {
			defer close(written)
			for range parts {
				p.Write(make([]byte, partBytes))
				written <- struct{}{}
			}
		}()

		synctest.Wait()
		if len(written) != partsAhead {
			t.Errorf("%d parts are written while the SM3 stands still; want %d", len(written), partsAhead)
		}

		close(gate)
		for range written {
		}
		if _, got := p.Sums(); got != OfSM3(make([]byte, parts*partBytes)) {
			t.Errorf("SM3 = %s; want that of all parts", got)
		}
	})
}

// The writer reuses its buffer, and takes the state over at any place, as an upload that is resumed does.
func TestPairEqualsTheLibrary(t *testing.T) {
	data := make([]byte, (partsAhead+3)*partBytes+17)
	rand.NewChaCha8([32]byte{}).Read(data)
	r := rand.New(rand.NewPCG(1, 2))

	for _, longest := range []int{inlineBytes / 3, partBytes, len(data)} {
		p, buf := NewPair(), make([]byte, longest)
		for rest := data; len(rest) > 0; {
			n := copy(buf[:1+r.IntN(longest)], rest)
			p.Write(buf[:n])
			clear(buf)
			if rest = rest[n:]; r.IntN(10) > 0 {
				continue
			}

			state, err := p.MarshalBinary()
			if err != nil {
				t.Fatal(err)
			}
			p.Write(data[:partBytes+1]) // which the state replaces
			if err := p.UnmarshalBinary(state); err != nil {
				t.Fatal(err)
			}
		}
		if sha, sm := p.Sums(); sha != Of(data) || sm != OfSM3(data) {
			t.Errorf("pieces of up to %d bytes: %s, %s; want %s, %s", longest, sha, sm, Of(data), OfSM3(data))
		}
	}
}
