package job

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestOverdueJobsRunAfterSuspension(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, start := newBench(), time.Now()
		var suspended atomic.Int64
		b.steps.now = func() time.Time { return time.Now().Add(time.Duration(suspended.Load())) }
		for _, at := range []time.Duration{10, 20, 30, 40} {
			time.AfterFunc(at*second-second/2, func() { suspended.Add(int64(40 * time.Minute)) })
		}
		var runs []time.Duration
		b.runFor(t, time.Minute, Job{Name: "hourly", Delay: time.Hour, Every: time.Hour, Run: Plain(func(context.Context) error {
			runs = append(runs, time.Since(start).Truncate(second))
			return nil
		})})
		if want := []time.Duration{20 * second, 40 * second}; !slices.Equal(runs, want) {
			t.Errorf("runs at %v, want %v", runs, want)
		}
	})
}

func TestSuspensionAfterAClockThatWasAhead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, runs := newBench(), 0
		var hours atomic.Int64
		hours.Store(9000)
		b.steps.now = func() time.Time { return time.Now().Add(time.Duration(hours.Load()) * time.Hour) }
		time.AfterFunc(10*second, func() { hours.Store(0) })
		time.AfterFunc(20*second, func() { hours.Store(2) })
		b.runFor(t, time.Minute, Job{Name: "hourly", Every: time.Hour, Run: Plain(func(context.Context) error { runs++; return nil })})
		if runs != 2 {
			t.Errorf("%d runs, want 2", runs)
		}
	})
}

func TestDue(t *testing.T) {
	const week = 7 * 24 * time.Hour
	now := time.Now()
	for ahead, want := range map[time.Duration]bool{-second: true, 0: true, second: false, week + 8*time.Hour: false, 52 * week: true} {
		if got := Due(now.Add(ahead), now, week); got != want {
			t.Errorf("weekly work that is %v ahead: due %t", ahead, got)
		}
	}
}

func TestSuccessFollowsFailureUnderWrongClock(t *testing.T) {
	b := newBench()
	for run, err := range []error{errDisk, nil} {
		b.steps.now = func() time.Time { return time.Now().AddDate(1-run, 0, 0) }
		_, _ = b.runOnce(t.Context(), Job{Run: Plain(func(context.Context) error { return err })})
	}
	if s := b.Status()[0]; !s.LastSuccess.After(s.LastFailure) || s.Failures != 1 {
		t.Errorf("the job still counts as failing: %+v", s)
	}
}
