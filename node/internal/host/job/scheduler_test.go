package job

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dengbei/node/internal/host/incident"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
)

var (
	errDisk     = errors.New("disk is away")
	errReplaced = errors.New("the state is closed")
)

const second = time.Second

// bench is a scheduler whose log and alarms a test reads after the jobs have ended.
type bench struct {
	*Scheduler
	logged bytes.Buffer
	board  alarm.Board
}

func newBench() *bench {
	b := &bench{}
	log := slog.New(slog.NewTextHandler(&b.logged, nil))
	b.Scheduler = NewScheduler(log, incident.NewReporter(log, &b.board), errReplaced)
	return b
}

func (b *bench) runFor(t *testing.T, d time.Duration, jobs ...Job) {
	ctx, cancel := context.WithTimeout(t.Context(), d)
	defer cancel()
	b.Run(ctx, jobs...)
}

type result struct {
	next time.Duration
	err  error
}

func TestSchedule(t *testing.T) {
	failed, closed := result{err: errDisk}, result{err: fmt.Errorf("read: %w", errReplaced)}
	for _, tt := range []struct {
		name     string
		job      Job
		results  []result // of the first runs; later ones succeed
		changes  []int    // seconds at which Changed delivers
		versions []int    // seconds shortly before which Version changes
		leadsAt  int      // second from which When is true
		want     []int    // seconds at which it runs, within a minute
	}{
		{name: "periodic", job: Job{Every: 20 * second}, want: []int{0, 20, 40}},
		{name: "delayed", job: Job{Delay: 5 * second, Every: 30 * second}, want: []int{5, 35}},
		{name: "a run sets its next delay", job: Job{Every: 40 * second}, results: []result{{next: Now}, {next: 3 * second}}, want: []int{0, 0, 3, 43}},
		{name: "a failure without backoff keeps the schedule", job: Job{Every: 40 * second}, results: []result{failed}, want: []int{0, 40}},
		{name: "backoff doubles up to its limit", job: Job{Once: true, Retry: Backoff{second, 4 * second}},
			results: []result{failed, failed, failed, failed}, want: []int{0, 1, 3, 7, 11}},
		{name: "a success resets the backoff", job: Job{Every: 30 * second, Retry: Backoff{second, time.Minute}},
			results: []result{failed, failed, {}, failed}, want: []int{0, 1, 3, 33, 34}},
		{name: "a final failure ends the job", job: Job{Every: second}, results: []result{{err: Final(errDisk)}}, want: []int{0}},
		{name: "a replaced registry is read again soon", job: Job{Every: time.Hour}, results: []result{closed}, want: []int{0, 1}},
		{name: "skipped while it does not lead", job: Job{Every: 20 * second}, leadsAt: 30, want: []int{40}},
		{name: "on change", changes: []int{7, 30}, want: []int{0, 7, 30}},
		{name: "changes that come together take one run", job: Job{Settle: 5 * second}, changes: []int{7, 8, 9}, want: []int{0, 12}},
		{name: "a change waits for the pause", job: Job{Pause: 10 * second}, changes: []int{2, 40}, want: []int{0, 10, 40}},
		{name: "a change does not cut a backoff short", job: Job{Retry: Backoff{First: 9 * second}}, results: []result{failed}, changes: []int{2}, want: []int{0, 9}},
		{name: "a new version cuts a backoff short and resets it", job: Job{Every: time.Hour, Retry: Backoff{4 * second, time.Hour}},
			results: []result{failed, failed, failed}, versions: []int{6}, want: []int{0, 4, 6, 10}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				now := func() int { return int(time.Since(began) / second) }
				var got []int
				j := tt.job
				j.Name, j.When = "test", func() bool { return now() >= tt.leadsAt }
				j.Run = func(context.Context) (time.Duration, error) {
					if got = append(got, now()); len(got) > len(tt.results) {
						return 0, nil
					}
					return tt.results[len(got)-1].next, tt.results[len(got)-1].err
				}
				var changed atomic.Value
				changed.Store(make(chan struct{}))
				j.Changed = func() <-chan struct{} { return changed.Load().(chan struct{}) }
				for _, at := range tt.changes {
					time.AfterFunc(time.Duration(at)*second, func() { close(changed.Swap(make(chan struct{})).(chan struct{})) })
				}
				var version atomic.Uint64
				j.Version = version.Load
				for _, at := range tt.versions {
					time.AfterFunc(time.Duration(at)*second-time.Millisecond, func() { version.Add(1) })
				}
				newBench().runFor(t, time.Minute-time.Millisecond, j)
				if !slices.Equal(got, tt.want) {
					t.Errorf("ran at seconds %v; want %v", got, tt.want)
				}
			})
		})
	}
}

func TestChangeDuringARunIsNotMissed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		changed, runs := make(chan struct{}), 0
		newBench().runFor(t, time.Minute, Job{Name: "test", Changed: func() <-chan struct{} { return changed }, Run: Plain(func(context.Context) error {
			if runs++; runs == 1 {
				close(changed)
				changed = make(chan struct{})
			}
			return nil
		})})
		if runs != 2 {
			t.Errorf("%d runs; want 2", runs)
		}
	})
}

func TestFailuresAreReportedAndRecorded(t *testing.T) {
	for _, tt := range []struct {
		name             string
		report           Report
		err              error
		logged           string
		alarms, failures int
	}{
		{"a warning", Warn("copies wait"), errDisk, `level=WARN msg="copies wait" job=test err="disk is away"`, 0, 1},
		{"an alarm", Alarm(alarm.Failure, &message.Message{Text: "copies wait"}), errDisk, `level=ERROR msg="copies wait"`, 1, 1},
		{"reported by the job", Alarm(alarm.Failure, &message.Message{Text: "copies wait"}), Handled(errDisk), "", 0, 1},
		{"a replaced registry", Alarm(alarm.Failure, &message.Message{Text: "copies wait"}), errReplaced, "", 0, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b, began := newBench(), time.Now()
				b.runFor(t, time.Minute, Job{Name: "test", Once: true, Retry: Backoff{First: second}, Failure: tt.report, Run: Plain(func(context.Context) error {
					if time.Since(began) == 0 {
						return tt.err
					}
					return nil
				})})
				if got := b.logged.String(); !strings.Contains(got, tt.logged) || tt.logged == "" && got != "" {
					t.Errorf("logged %q; want %q", got, tt.logged)
				}
				if got := b.board.Incidents(); len(got) != tt.alarms {
					t.Errorf("alarms %v; want %d", got, tt.alarms)
				}
				got, failed := b.Status()[0], tt.failures > 0
				if !got.LastSuccess.Equal(began.Add(second)) || got.Failures != uint64(tt.failures) || got.LastFailure.Equal(began) != failed ||
					errors.Is(got.LastError, errDisk) != failed {
					t.Errorf("status %+v; want %d failures at the start and a success a second later", got, tt.failures)
				}
			})
		})
	}
}

func TestStopIsNoFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, stopped := newBench(), false
		var during []Status
		b.runFor(t, time.Minute, Job{}, Job{Name: "test", Failure: Warn("failed"), Stop: func() { stopped = true }, Run: Plain(func(ctx context.Context) error {
			during = b.Status()
			<-ctx.Done()
			return ctx.Err()
		})})
		if want := []Status{{Name: "test", Running: true}}; !slices.Equal(during, want) {
			t.Errorf("during the run: %+v; want %+v", during, want)
		}
		if got, want := b.Status(), []Status{{Name: "test"}}; !slices.Equal(got, want) || !stopped || b.logged.Len() > 0 {
			t.Errorf("afterwards: %+v, stopped %t, logged %q; want %+v, stopped, nothing logged", got, stopped, &b.logged, want)
		}
	})
}

func TestStatusSaysWhetherAJobIsSkipped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBench()
		for _, leads := range []bool{false, true, false} {
			b.runFor(t, time.Minute, Job{Name: "test", Every: time.Hour, When: func() bool { return leads }, Run: Plain(func(context.Context) error { return errDisk })})
			if got := b.Status()[0]; got.Skipped == leads {
				t.Errorf("while it leads: %t, the status is %+v", leads, got)
			}
		}
	})
}
