//go:build e2e && linux

package simulation

import (
	"flag"
	"fmt"
	"io"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/semaphore"

	"dengbei/deploy/e2e/network"
)

var (
	firstSeed = flag.Uint64("seed", 1, "of the first random history")
	histories = flag.Int("histories", 2, "how many random histories, with consecutive seeds")
	runFor    = flag.Duration("for", 0, "run random histories for so long in place of -histories, and shrink none; the last is cut short")
	length    = flag.Int("events", 25, "in each random history; ten take a year")
	without   = flag.String("without", "", "events to leave out of random histories, separated by commas")
	inPairs   = flag.Bool("pairs", false, "give every even seed two counties of two people")
	processes = flag.Int64("processes", 10*int64(runtime.NumCPU()), "of the random histories that run at once; each has one, and one for each centre")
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

// events returns all kinds. New ones go last, so that a seed draws its old history when -without names them.
func events() []event {
	return slices.Concat(recordEvents(), deletionEvents(), institutionEvents(), machineEvents(), timeEvents(),
		carrierEvents(), publicEvents(), networkEvents(), lossEvents(), diskEvents(), fileEvents(), importEvents(), itemEvents(), guardEvents(),
		witnessEvents(), agreementEvents(), volumeEvents(), dateEvents(), turnedDownEvents())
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
		t.Skipf("starts up to seven nodes: set %s=1 to run it", network.EnvRun)
	}
}

func TestYears(t *testing.T) {
	needNodes(t)
	if *replay != "" {
		simulate(t, task{History: *replay})
		return
	}

	// Idle nodes use the CPU too, so the limit is on processes and not on histories.
	free, began := semaphore.NewWeighted(max(*processes, 1)), realTime()
	var total tally
	var running sync.WaitGroup

	for seed := *firstSeed; *runFor > 0 || seed < *firstSeed+uint64(*histories); seed++ {
		next := task{Seed: seed, Events: *length, Without: *without, Pairs: *inPairs}
		if *runFor > 0 {
			next.Until = began + *runFor
		}

		needed := max(1, min(*processes, int64(1+len(layoutOf(seed, *inPairs).codes))))
		if free.Acquire(t.Context(), needed) != nil || *runFor > 0 && realTime() > next.Until {
			break
		}
		running.Go(func() {
			defer free.Release(needed)
			t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) { total.add(seed, simulate(t, next)) })
		})
	}
	running.Wait()
	t.Log(total.report(realTime() - began))
}

// tally adds up random histories. add is safe for concurrent use.
type tally struct {
	mu           sync.Mutex
	held, failed []uint64 // seeds
	steps        history
}

func (t *tally) add(seed uint64, o outcome) {
	t.mu.Lock()
	defer t.mu.Unlock()

	_, done, _ := parseHistory(o.History) // a process that has crashed reports none
	t.steps = append(t.steps, done...)
	if o.Rule == "" {
		t.held = append(t.held, seed)
	} else {
		t.failed = append(t.failed, seed)
	}
}

func (t *tally) report(took time.Duration) string {
	var counts []string
	for _, e := range events() {
		counts = append(counts, fmt.Sprint(e.name, " ", len(filter(t.steps, func(s step) bool { return s.event == e.name }))))
	}
	slices.Sort(t.held)
	slices.Sort(t.failed)
	return fmt.Sprintf("seeds that held: %v\nseeds that failed: %v\n%d events in %v, %.0f an hour\n%s",
		t.held, t.failed, len(t.steps), took.Round(time.Second), float64(len(t.steps))/took.Hours(), strings.Join(counts, ", "))
}

// TestKnownHistories replays histories that have found faults. Several are joined, to save starting a network for each.
func TestKnownHistories(t *testing.T) {
	replayAll(t, map[string]string{
		"clock and keys":        "version failed-export block unblock rotate-keys submit:2 wrong-year:4 wrong-year:2 months wrong-clock silence submit:3 purge resume",
		"date of a pair":        "@330282v,330000 submit appraise leader-ahead leader-ahead:2 holiday purge",
		"date of a lone centre": "@330282v submit leader-ahead holiday",
		"deletions":             "submit:5 submit:6 submit:7 appraise appraise:1 purge months destroy destroy lose-centre",
		"amended":               "submit:6 amend withdraw-items appraise",
		"left out":              "@330282v submit:2 sign-transfer accept-transfer amend:7 open withdraw-items",
		"expired form":          "version version days",
		"mergers":               "submit:3 purge submit:2 submit:3 offline-set:6 offline-set:1 sign-transfer accept-transfer merge-county merge-unit assign-records replace-credential lose-centre close-county carrier block purge",

		"form of a lost record":          "@330282v submit lose-file-everywhere:17 submit-again",
		"drill of an emptied repository": "@330282v,330000 submit version purge drill",
		"drill of an emptied copy":       "@330282v,330000,330100 version end-agreement:1 version lose-file-everywhere:6 drill",
		"import started again":           "@330282v import:1 import-again:1 answer-import",
		"revert of a first backup":       "@330000v,330282,guard submit:2 revert:1 revert:1 give-up give-up",
		"orders guarded by a holder":     "@330282v,330100,guard version days version days version days version days lose-ca purge:1",
		"volume of the last voter":       "@330000v,330282v submit add-volume lose-voters:6",
		"new credential after a kill":    "@330282v replace-credential replace-credential:1 full-disk",
		"carrier of the successor":       "@330205v,330282 submit submit:1 carrier:1 lose-file-everywhere:23 lose-file-everywhere:17 submit-again purge merge-county close-county",
		"purged record on a carrier":     "@330282v submit submit:1 carrier lose-file-everywhere:23 submit-again purge:1 lose-centre submit:2 lose-file-everywhere:6",

		"one history of two counties": "@330205v,330282,small crash clone put-back-non-voter put-back-only-voter:1 put-back-cut-off",

		"former holders":          "@330282v,330000,330100 end-agreement:1 change-partner:2",
		"older volumes":           "@330282v,330000 put-back-volume:1 put-back-volume:12 replug-volume replug-volume:1",
		"recovered successor":     "@330205v,330282 submit submit:1 lose-ca merge-county close-county",
		"holder as successor":     "@330205v,330282 import:719 submit lose-ca lose-centre:2 lose-centre:4 months:500 appraise months:1 destroy merge-county close-county",
		"report of a lost backup": "@330282v,330000 import lose-uncopied:518 correct:84",
		"review of a transfer":    "@330282v submit sign-transfer accept-transfer purge",
		"purge by a new deputy":   "@330282v,330000 submit block lose-ca replace-officer purge",

		// It takes 16 index files until they are merged.
		"index of a lost pack": "@330282v " + strings.Repeat("submit ", 16) + "days:434 lose-file-everywhere:216 lose-file-everywhere:720",
	})
}

// TestRareEvents has what a short random history seldom gets to.
func TestRareEvents(t *testing.T) {
	replayAll(t, map[string]string{
		"faults":  "hung-leader read-only-volume:1 partition:1 lose-two:3 move-and-invite",
		"remains": "submit:5 sign-transfer accept-transfer open verify offline-set silence:4 purge",

		"turned down":          "@330282v,330000 return refuse purge return:1 return:2 refuse:1 appraise months months:1 destroy",
		"one centre":           "@330282v,small import correct import:1 import:2 answer-import import-again delete-caches lose-centre",
		"only voter":           "@330282v,330000,guard submit submit:1 purge submit-excluded lose-uncopied submit-again lose-file",
		"break-in":             "@330000v,330282,guard submit secrecy-question secrecy-question:1 revert give-up submit-again",
		"purge after a revert": "@330000v,330282,guard submit:2 revert:1 unblock submit-again purge:1",
		"unfinished work":      "@330000v,330282 seed lose-in-import lose-in-purge lose-in-recovery",
	})
}

func replayAll(t *testing.T, histories map[string]string) {
	needNodes(t)
	t.Parallel()
	for name, text := range histories {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l, h := mustParse(t, text)

			o := simulate(t, task{History: text})
			possible := history(filter(h, func(s step) bool { return o.Skipped[s.event] == "" }))
			if o.Rule == "" && o.History != possible.in(l) {
				t.Errorf("only these events were possible: %s", o.History)
			}
		})
	}
}

func mustParse(t *testing.T, text string) (layout, history) {
	l, h, err := parseHistory(text)
	if err != nil {
		t.Fatal(err)
	}
	return l, h
}

// simulate runs a history. One that fails is shrunk.
func simulate(t *testing.T, what task) outcome {
	what.Keep = os.Getenv(network.EnvKeep) == "1"
	o := what.inProcess(t.Context(), t.Output())
	for event, why := range o.Skipped {
		t.Run(event, func(t *testing.T) { t.Skip(why) })
	}

	l, done := mustParse(t, o.History)
	if o.Rule == "" {
		t.Logf("%d events held in %s", len(done), l)
		return o
	}
	t.Errorf("broken: %s: %s\nreplay with -run TestYears -history '%s'", o.Rule, o.Detail, o.History)

	end := realTime() + *shrinkFor
	short := shrink(done, func(h history) history {
		if realTime() >= end || *runFor > 0 {
			return nil
		}
		again := task{History: h.in(l)}.inProcess(t.Context(), io.Discard)
		if again.Rule != o.Rule {
			return nil
		}
		_, h = mustParse(t, again.History)
		return h
	})
	if len(short) < len(done) {
		t.Errorf("shrunk to -history '%s'", short.in(l))
	}
	return o
}
