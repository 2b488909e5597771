package registry

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

func rangeDigests(t *testing.T, v *View) (all [][32]byte) {
	t.Helper()
	defer v.Close()
	for from := []byte(nil); from != nil || all == nil; {
		sum, next, err := v.RangeDigest(from, 500)
		if err != nil {
			t.Fatal(err)
		}
		all, from = append(all, sum), next
	}
	return all
}

func TestReplicasAreComparedInsideABatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var entries []LogEntry
		for i, m := range append(testNetwork(), cmd(started, testSubmission(0, 3, 1)), cmd(started, testSubmission(1, 3, 2))) {
			entries = append(entries, LogEntry{Index: uint64(i + 1), Data: must(EncodeEntry(m))(t)})
		}
		a, b := must(openOn(vfs.NewMem(), "a", Options{}))(t), must(openOn(vfs.NewMem(), "b", Options{}))(t)
		defer a.Close()
		defer b.Close()
		index, pinned := uint64(len(entries)-1), make(chan *View)
		go func() {
			v, _ := b.ViewFrom(t.Context(), index)
			pinned <- v
		}()
		synctest.Wait()
		a.Apply(entries[:index])
		b.Apply(entries)
		differing := func(x, y [][32]byte) (n int) {
			for i := range x {
				if i >= len(y) || x[i] != y[i] {
					n++
				}
			}
			return n
		}
		want := rangeDigests(t, <-pinned)
		if got := rangeDigests(t, must(a.ViewFrom(t.Context(), index))(t)); len(got) < 3 || differing(got, want) != 0 {
			t.Errorf("%d of %d ranges differ at one index; want none of several", differing(got, want), len(got))
		}
		value := must(read(liveOf(a).DB, seqKey(keyRecord, a.Size()-1)))(t)
		value[len(value)-1] ^= 1
		if err := liveOf(a).Set(seqKey(keyRecord, a.Size()-1), value, pebble.NoSync); err != nil {
			t.Fatal(err)
		}
		if n := differing(rangeDigests(t, must(a.ViewFrom(t.Context(), index))(t)), want); n != 1 {
			t.Errorf("%d ranges differ after one value was changed; want 1", n)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := a.ViewFrom(ctx, index+1); !errors.Is(err, context.DeadlineExceeded) || len(a.pins) > 0 {
			t.Errorf("ViewFrom an entry that never comes: %v, %d requests left; want a timeout and none", err, len(a.pins))
		}
	})
}
