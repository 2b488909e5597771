//go:build e2e && linux

package simulation

import (
	"context"
	"flag"
	"fmt"
	"io"
	"os"
	"slices"
	"testing"
	"time"

	"dengbei/deploy/e2e/network"
)

var (
	firstSeed = flag.Uint64("seed", 1, "of the first random history")
	histories = flag.Int("histories", 2, "how many random histories, with consecutive seeds")
	runFor    = flag.Duration("for", 0, "run random histories for so long in place of -histories, and shrink none; the last is cut short")
	length    = flag.Int("events", 25, "in each random history; ten take a year")
	without   = flag.String("without", "", "events to leave out of random histories, separated by commas")
	replay    = flag.String("history", "", "steps to replay in place of random histories")
	shrinkFor = flag.Duration("shrink", 3*time.Minute, "how long a failing history is shrunk")
	patience  = flag.Duration("patience", 90*time.Second, "how long the network may take to become quiet")
)

// event is something that happens to a network. run calls world.need first, which ends it if it cannot happen now.
type event struct {
	name   string
	weight int
	run    func(*world)
}

func events() []event {
	return slices.Concat(recordEvents(), deletionEvents(), institutionEvents(), machineEvents(), timeEvents(),
		carrierEvents(), publicEvents(), networkEvents(), lossEvents(), diskEvents())
}

func eventNamed(name string) (event, bool) {
	for _, e := range events() {
		if e.name == name {
			return e, true
		}
	}
	return event{}, false
}

func needNodes(t *testing.T) {
	if os.Getenv(network.EnvRun) != "1" {
		t.Skipf("starts five nodes: set %s=1 to run it", network.EnvRun)
	}
}

func TestYears(t *testing.T) {
	needNodes(t)
	if *replay != "" {
		simulate(t, mustParse(t, *replay).steps)
		return
	}
	counts, end := map[string]int{}, realTime()+*runFor
	var failed []uint64
	seed := *firstSeed
	for ; realTime() < end || *runFor == 0 && seed < *firstSeed+uint64(*histories); seed++ {
		steps := randomSteps(seed, *length)
		if *runFor > 0 {
			steps = steps.until(end)
		}
		held := t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			done := simulate(t, steps).done
			for _, s := range done {
				counts[s.event]++
			}
			t.Logf("seed %d: %d events", seed, len(done))
		})
		if !held {
			failed = append(failed, seed)
		}
	}
	t.Logf("seeds %d to %d, of which failed: %v\nevents: %v", *firstSeed, seed-1, failed, counts)
}

// TestKnownHistories replays histories that have found faults. Several are joined, to save starting a network for each.
func TestKnownHistories(t *testing.T) {
	replayAll(t, map[string]string{
		"clock and keys": "version failed-export block unblock rotate-keys submit:2 wrong-year:4 wrong-year:2 months wrong-clock silence submit:3 purge resume",
		"deletions":      "submit:5 submit:6 submit:7 appraise appraise:1 purge months destroy destroy lose-centre",
		"amended":        "submit:6 amend appraise",
		"expired form":   "version version days",
		"mergers":        "submit:3 purge submit:2 submit:3 offline-set:6 offline-set:1 sign-transfer accept-transfer merge-county merge-unit assign-records replace-credential lose-centre close-county carrier block purge",
	})
}

// TestRareEvents has what a short random history seldom gets to.
func TestRareEvents(t *testing.T) {
	replayAll(t, map[string]string{
		"faults":  "hung-leader read-only-volume:1 partition:1 lose-two:3 move-and-invite",
		"remains": "submit:5 sign-transfer accept-transfer open verify offline-set silence:4 purge",
	})
}

func replayAll(t *testing.T, histories map[string]string) {
	needNodes(t)
	for name, text := range histories {
		t.Run(name, func(t *testing.T) {
			h := mustParse(t, text)
			if o := simulate(t, h.steps); o.failure == nil && !slices.Equal(o.done, filter(h, func(s step) bool { return o.skipped[s.event] == "" })) {
				t.Errorf("only these events were possible: %s", o.done)
			}
		})
	}
}

func mustParse(t *testing.T, text string) history {
	h, err := parseHistory(text)
	if err != nil {
		t.Fatal(err)
	}
	return h
}

// outcome is how a history went.
type outcome struct {
	done    history
	skipped map[string]string
	failure *violation
}

// simulate runs a history. One that fails is shrunk.
func simulate(t *testing.T, steps source) outcome {
	o := run(t.Context(), steps, t.Output())
	for event, why := range o.skipped {
		t.Run(event, func(t *testing.T) { t.Skip(why) })
	}
	if o.failure == nil {
		return o
	}
	t.Errorf("%v\nreplay with -run TestYears -history '%s'", o.failure, o.done)
	end := realTime() + *shrinkFor
	short := shrink(o.done, func(h history) history {
		if realTime() < end && *runFor == 0 {
			if again := run(t.Context(), h.steps, io.Discard); again.failure != nil && again.failure.rule == o.failure.rule {
				return again.done
			}
		}
		return nil
	})
	if len(short) < len(o.done) {
		t.Errorf("shrunk to -history '%s'", short)
	}
	return o
}

// run takes a new network through the steps, and at the end has all open procedures finished.
func run(ctx context.Context, steps source, log io.Writer) outcome {
	w := &world{ctx: ctx, log: log, router: newRouter(), skipped: map[string]string{}}
	failure := catch(func() {
		w.found()
		for s := range steps(w) {
			w.try(s)
		}
		w.finish()
	})
	if err := w.close(failure != nil); err != nil && failure != nil {
		failure = &violation{failure.rule, fmt.Sprintf("%s\nalso: %v", failure.detail, err)}
	} else if err != nil {
		failure = &violation{"nodes keep running", err.Error()}
	}
	return outcome{w.done, w.skipped, failure}
}
