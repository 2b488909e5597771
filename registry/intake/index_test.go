package intake

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"dengbei/chunkstore/digest"
)

func numbered(i int) digest.Digest { return digest.Of(fmt.Append(nil, i)) }

func TestIndexListsWhatLookingAtAllWould(t *testing.T) {
	x, all, r := newIndex(), map[digest.Digest]Summary{}, rand.New(rand.NewPCG(1, 2))
	phase, coin := func() Phase { return []Phase{Returned, Registered}[r.IntN(2)] }, func() bool { return r.IntN(2) == 0 }
	for range 2000 {
		n := r.IntN(30)
		s := Summary{ID: numbered(n), Corrects: numbered(3 * n), Phase: phase(), Freed: coin(), ReceivedAt: time.Unix(r.Int64N(20), 0)}
		all[s.ID] = s
		x.put(s)
		f := Filter{Unfreed: coin(), NewestFirst: coin(), Uncorrected: coin(), Limit: r.IntN(9)}
		sorted := slices.SortedFunc(maps.Values(all), func(a, b Summary) int { return byPlace(&a, &b) })
		want := slices.Clone(sorted)
		if f.NewestFirst {
			slices.Reverse(want)
		}
		if coin() {
			f.After, want = s.Place(), want[slices.Index(want, s)+1:]
		}
		if coin() {
			f.Phases = []Phase{phase()}
		}
		want = slices.DeleteFunc(want, func(s Summary) bool {
			return !f.match(&s) || f.Uncorrected && slices.ContainsFunc(sorted, func(o Summary) bool { return o.Corrects == s.ID })
		})
		if f.Limit > 0 {
			want = want[:min(len(want), f.Limit)]
		}
		if got := x.list(f); !slices.Equal(got, want) {
			t.Fatalf("%+v gives %d, want %d", f, len(got), len(want))
		}
	}
}

func BenchmarkListOfAMillion(b *testing.B) {
	x := newIndex()
	for i := range 1_000_000 {
		x.put(Summary{ID: numbered(i), Phase: Registered, Freed: i%1000 > 0, ReceivedAt: time.Unix(int64(i), 0)})
	}
	x.list(Filter{Limit: 1})
	for name, f := range map[string]Filter{"waiting": {Unfreed: true}, "page": {NewestFirst: true, Limit: 50}, "of nobody": {Registrant: "x", Limit: 50}} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				x.list(f)
			}
		})
	}
}
