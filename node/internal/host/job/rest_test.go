package job

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestPollingJobsRestUntilSomethingHappens(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var resting, restless atomic.Int32
		count := func(runs *atomic.Int32) Func {
			return Plain(func(context.Context) error { runs.Add(1); return nil })
		}
		s, changed := NewScheduler(nil, nil, nil), make(chan struct{})
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		go s.Run(ctx, s.WakeJob(func() <-chan struct{} { return changed }),
			Job{Name: "resting", Every: 2 * time.Second, Run: count(&resting)},
			Job{Name: "restless", Every: 2 * time.Second, Restless: true, Run: count(&restless)})

		runsIn := func(d time.Duration, first func()) (int32, int32) {
			resting.Store(0)
			restless.Store(0)
			first()
			time.Sleep(d)
			return resting.Load(), restless.Load()
		}
		time.Sleep(time.Minute + time.Second/4)

		if got, all := runsIn(160*time.Second, func() {}); got != 10 || all != 80 {
			t.Errorf("%d and %d runs while nothing happens; want 10 and 80", got, all)
		}
		if got, _ := runsIn(time.Millisecond, func() { changed <- struct{}{} }); got != 1 {
			t.Errorf("%d runs right after a change; want 1", got)
		}
		if got, _ := runsIn(20*time.Second, func() {}); got != 10 {
			t.Errorf("%d runs in the 20 s after a change; want 10", got)
		}
	})
}

func TestVersionsAreReadLessOftenWhileNothingHappens(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var version, reads, runs atomic.Uint64
		s := NewScheduler(nil, nil, nil)
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		s.Wake()
		go s.Run(ctx, Job{
			Name: "follows", Version: func() uint64 { reads.Add(1); return version.Load() },
			Run: Plain(func(context.Context) error { runs.Add(1); return nil }),
		})

		time.Sleep(time.Minute + time.Second/4)
		reads.Store(0)
		if time.Sleep(80 * time.Second); reads.Load() != 10 {
			t.Errorf("%d reads while nothing happens; want 10", reads.Load())
		}

		version.Add(1)
		s.Wake()
		if synctest.Wait(); runs.Load() != 2 {
			t.Errorf("%d runs right after a change; want 2", runs.Load())
		}
	})
}
