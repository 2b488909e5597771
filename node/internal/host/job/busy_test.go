package job

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestBusyNamesWhatHasYetToAct(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var position atomic.Uint64
		b, changed, open := newBench(), make(chan struct{}), make(chan struct{})
		b.Follow(position.Load)

		works := Plain(func(context.Context) error { return nil })
		jobs := append(Behind(func(context.Context) { <-open }, Job{Name: "gated", Once: true, Run: works}),
			Job{Name: "follows", Changed: func() <-chan struct{} { return changed }, Pause: 10 * second, Run: works},
			Job{Name: "polls", Every: 5 * second, Run: works},
			Job{Name: "version", Version: func() uint64 { return 0 }, Run: works},
			Job{Name: "hourly", Every: time.Hour, Run: works},
			Job{Name: "fails", Every: second, Run: Plain(func(context.Context) error { return Handled(errDisk) })},
			Loop("loop", func(ctx context.Context) { <-ctx.Done() }))
		go b.runFor(t, time.Minute, jobs...)

		wantAfter := func(d time.Duration, want string) {
			t.Helper()
			time.Sleep(d)
			synctest.Wait()
			if got := strings.Join(b.Busy(), " "); got != want {
				t.Errorf("Busy = %q; want %q", got, want)
			}
		}

		wantAfter(0, "gated")
		close(open)
		wantAfter(0, "")

		position.Add(1)
		changed <- struct{}{}
		wantAfter(0, "follows polls version")
		wantAfter(second, "follows polls")
		wantAfter(4*second, "follows")
		wantAfter(5*second, "")
	})
}
