//go:build e2e && linux

package simulation

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// taskArgument makes the test binary run the task on its standard input.
const taskArgument = "run-history"

// task is one history. It runs in a process of its own, because a process has one clock.
type task struct {
	History string // to replay; without one it is drawn

	Seed    uint64
	Events  int
	Without string
	Pairs   bool          // see [layoutOf]
	Until   time.Duration // of [realTime]; 0 means no limit

	Patience time.Duration
	Keep     bool // its directory, if it fails
}

// outcome is how a history went.
type outcome struct {
	History      string            // the steps that happened
	Skipped      map[string]string // reasons, by event
	Rule, Detail string            // of its violation; empty if it held
}

func (t task) inProcess(ctx context.Context, log io.Writer) (o outcome) {
	t.Patience = *patience
	failure := catch(func() {
		self, err := os.Executable()
		must(err)
		input, err := json.Marshal(t)
		must(err)

		cmd := exec.CommandContext(ctx, self, taskArgument)
		cmd.Stdin, cmd.Stderr = bytes.NewReader(input), log
		cmd.Env = append(os.Environ(), "GOMAXPROCS=1", "GOGC=400")
		cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}

		// The process and its nodes inherit this thread's timer slack. With the default, Go's monitor threads take a seventh of the CPU.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		must(unix.Prctl(unix.PR_SET_TIMERSLACK, uintptr(2*time.Millisecond), 0, 0, 0))

		output, err := cmd.Output()
		must(err)
		o = decode[outcome](output)
	})
	if failure != nil {
		o.Rule, o.Detail = failure.rule, failure.detail
	}
	return o
}

// runTask is the other side of [task.inProcess].
func runTask() error {
	var t task
	if err := json.NewDecoder(os.Stdin).Decode(&t); err != nil {
		return err
	}
	*patience = t.Patience

	o, err := t.run(context.Background(), os.Stderr)
	if err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(o)
}

func (t task) plan() (layout, source, error) {
	if t.History != "" {
		l, h, err := parseHistory(t.History)
		return l, h.steps, err
	}

	steps := randomSteps(t.Seed, t.Events, strings.Split(t.Without, ","))
	if t.Until > 0 {
		steps = steps.until(t.Until)
	}
	return layoutOf(t.Seed, t.Pairs), steps, nil
}

// run takes a new network through the steps, and at the end has all open procedures finished.
func (t task) run(ctx context.Context, log io.Writer) (outcome, error) {
	l, steps, err := t.plan()
	if err != nil {
		return outcome{}, err
	}
	w := newWorld(ctx, l, log)
	w.checksAll = t.History != ""

	failure := catch(func() {
		w.found()
		for s := range steps(w) {
			w.try(s)
		}
		w.finish()
	})

	o := outcome{History: w.done.in(l), Skipped: w.skipped}
	if failure != nil {
		o.Rule, o.Detail = failure.rule, failure.detail
	}
	if err := w.close(failure != nil && t.Keep); err != nil {
		o.Rule, o.Detail = cmp.Or(o.Rule, "nodes keep running"), fmt.Sprintf("%s\n%v", o.Detail, err)
	}
	return o, nil
}
