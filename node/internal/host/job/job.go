// Package job runs a node's background jobs. It owns their goroutines, cancellation, backoff and failure reports, and records when each
// job last succeeded and failed.
//
// A job is periodic (Every), follows a change (Changed or Version), or is retried until it succeeds (Once). The first two combine.
package job

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"dengbei/node/internal/host/tick"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
)

// Func is one run of a job. A positive next replaces the job's schedule and backoff for the following run.
type Func func(ctx context.Context) (next time.Duration, err error)

// Now, as the next delay of a [Func], runs the job again at once.
const Now = time.Nanosecond

// Job describes one background job. Its runs never overlap. The zero Job is disabled.
type Job struct {
	Name string // constant: it is a metric label
	Run  Func

	Delay time.Duration // before the first run
	Every time.Duration // from the end of a run to the next, at the latest; 0: time alone starts no run
	Once  bool          // the job ends with its first success

	// Restless keeps a period of a few seconds while nothing happens at the node. Otherwise it then grows: see [Scheduler.Wake].
	Restless bool

	// Changed returns a channel that delivers when there is new work. It is called before each run, so no change is missed.
	Changed func() <-chan struct{}
	Settle  time.Duration // after a change, so that one run takes the changes that come together
	Pause   time.Duration // after a run, during which a change waits

	// Version is polled like a job with a period of a second. A new value starts a run at once and resets the backoff.
	Version func() uint64

	When    func() bool // a run is skipped while it reports false, as on a node that does not lead; nil: never skipped
	Retry   Backoff     // after a failure; zero: the job keeps its schedule
	Failure Report
	Stop    func() // called once, after the last run

	Gate func(context.Context) // returns when a run may begin; see [Behind]

	Lasts bool // a run waits for work itself, so the scheduler cannot tell whether it is busy
}

// skippedFor is the pause after a run that [Job.When] has skipped. It does not wake the node between two ticks.
func (j Job) skippedFor() time.Duration {
	if j.Every == 0 {
		return 0
	}
	return tick.Align(max(j.Every, time.Second))
}

// Behind returns jobs whose runs wait at a gate.
func Behind(gate func(context.Context), jobs ...Job) []Job {
	gated := slices.Clone(jobs)
	for i := range gated {
		gated[i].Gate = gate
	}
	return gated
}

// Backoff is the delay after a failure: First, doubled with each further failure up to Max. Without Max it stays at First.
type Backoff struct{ First, Max time.Duration }

func (b Backoff) after(previous time.Duration) time.Duration {
	return max(b.First, min(2*previous, b.Max))
}

// Report says how the failures of a job are reported. See [Log] and [Alarm].
type Report struct {
	message string
	level   slog.Level
	alarm   alarm.Kind
	what    *message.Message // of the alarm
}

// Log reports failures in the log only.
func Log(level slog.Level, message string) Report { return Report{message: message, level: level} }

// Warn is [Log] at the level of a warning.
func Warn(message string) Report { return Log(slog.LevelWarn, message) }

// Alarm reports failures as incidents.
func Alarm(kind alarm.Kind, what *message.Message) Report { return Report{what: what, alarm: kind} }

// Plain makes a [Func] of a function that leaves the timing to the schedule.
func Plain(run func(context.Context) error) Func {
	return func(ctx context.Context) (time.Duration, error) { return 0, run(ctx) }
}

// Batches makes a [Func] of a function that does some of the work and returns how much. It runs again at once until none is left.
func Batches(run func(context.Context) (done int, err error)) Func {
	return func(ctx context.Context) (time.Duration, error) {
		done, err := run(ctx)
		if err == nil && done > 0 {
			return Now, nil
		}
		return 0, err
	}
}

// Loop makes a job of a function that runs until ctx ends and handles its own failures.
func Loop(name string, run func(context.Context)) Job {
	return Job{Name: name, Once: true, Lasts: true, Run: Plain(func(ctx context.Context) error { run(ctx); return nil })}
}

// handled is a failure that the job has reported itself.
type handled struct {
	error
	final bool
}

func (h handled) Unwrap() error { return h.error }

// Handled marks a failure that needs no further report. It is recorded and retried like any other.
func Handled(err error) error { return handled{error: err} }

// Final is [Handled] for a failure that no retry can repair. It ends the job.
func Final(err error) error { return handled{error: err, final: true} }

// Sleep returns after d, or when ctx ends.
func Sleep(ctx context.Context, d time.Duration) {
	if d <= Now {
		return
	}
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-ctx.Done():
	case <-t.C:
	}
}
