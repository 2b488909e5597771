//go:build e2e && linux

package simulation

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"slices"
	"time"

	"dengbei/chunkstore/repository"
	"dengbei/deploy/e2e/network"
)

// world is a running network and the model of what must be true in it.
type world struct {
	model
	layout layout
	ctx    context.Context
	log    io.Writer
	dir    string
	net    *network.Network
	policy string // the file with the keys of the first day, or of the last recovery of the network
	bucket *bucketServer
	router *router
	disk   *faultyDisk         // while one is mounted
	packs  map[string][]string // the marks in each pack that was searched

	decoder     *network.Decoder
	connections map[*person]connection
	keys        map[string]repository.MasterKey // by repository

	checksAll bool  // after every event
	touched   scope // by the present event

	random *rand.Rand    // of the present step
	done   history       // the steps that happened
	passed time.Duration // by events; unlike the clock, it is the same in every replay
	serial int

	skipped map[string]string // the events for which this machine lacks the means, and why
}

func newWorld(ctx context.Context, l layout, log io.Writer) *world {
	return &world{
		ctx: ctx, layout: l, log: log, router: newRouter(), random: rand.New(rand.NewPCG(1, 0)),
		connections: map[*person]connection{}, keys: map[string]repository.MasterKey{}, skipped: map[string]string{},
	}
}

// violation ends a history. Events and checks panic with it, so that they read as procedures.
type violation struct{ rule, detail string }

func (v *violation) String() string { return fmt.Sprintf("broken: %s: %s", v.rule, v.detail) }

// impossible ends an event that cannot happen now.
var impossible = &violation{rule: "an event is possible"}

// lacksMeans is the rule of what ends an event that this machine cannot bring about.
const lacksMeans = "the machine has the means"

func catch(f func()) (v *violation) {
	defer func() {
		if r := recover(); r != nil {
			if v, _ = r.(*violation); v == nil {
				v = &violation{"the simulation works", fmt.Sprintf("%v\n%s", r, debug.Stack())} // the next history can still run
			}
		}
	}()
	f()
	return nil
}

func expect(holds bool, rule, format string, args ...any) {
	if !holds {
		panic(&violation{rule, fmt.Sprintf(format, args...)})
	}
}

func must(err error) { expect(err == nil, "the simulation works", "%v", err) }

func need(possible bool) {
	if !possible {
		panic(impossible)
	}
}

func filter[T any](all []T, fits func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(all), func(x T) bool { return !fits(x) })
}

func except[T comparable](all []T, unwanted ...T) []T {
	return filter(all, func(x T) bool { return !slices.Contains(unwanted, x) })
}

// pick chooses one of those that fit, at a running centre, and has it checked afterwards. Without one the event is impossible.
func pick[T located](w *world, all []T, fits func(T) bool) T {
	chosen := oneOf(w, filter(all, func(x T) bool { return x.place().up() && fits(x) })...)
	w.touch(chosen)
	return chosen
}

func oneOf[T any](w *world, all ...T) T {
	need(len(all) > 0)
	return all[w.random.IntN(len(all))]
}

func (w *world) oneIn(n int) bool { return w.random.IntN(n) == 0 }

// name returns a name that is new in this history.
func (w *world) name(prefix string) string {
	w.serial++
	return fmt.Sprint(prefix, w.serial)
}

// path returns a new path outside the centres.
func (w *world) path(prefix string) string { return filepath.Join(w.dir, "office", w.name(prefix)) }

func readFile(path string) string {
	b, err := os.ReadFile(path)
	must(err)
	return string(b)
}

func writeFile(path, text string) {
	must(os.MkdirAll(filepath.Dir(path), 0o700))
	must(os.WriteFile(path, []byte(text), 0o600))
}

// copyDir keeps modes and times.
func (w *world) copyDir(from, to string) {
	out, err := exec.CommandContext(w.ctx, "cp", "-aT", from, to).CombinedOutput()
	expect(err == nil, "the simulation works", "%v: %s", err, out)
}

// try lets an event happen if it can, and checks the network.
func (w *world) try(s step) {
	e, _ := eventNamed(s.event)
	began := realTime()
	w.touched = scope{}
	w.random, w.done = rand.New(rand.NewPCG(s.seed, 0)), append(w.done, s)
	if v := catch(func() { e.run(w) }); v != nil {
		if v.rule == lacksMeans {
			w.skipped[s.event] = v.detail
		} else if v != impossible {
			panic(v)
		}
		w.done = w.done[:len(w.done)-1]
		return
	}

	ran := realTime()
	if w.checksAll || len(w.done)%checkAllEvery == 0 {
		w.touched.all = true
	}
	w.checkTouched()
	fmt.Fprintf(w.log, "%3d %s %-24s %.1f s, checked in %.1f s\n", len(w.done), today().Format(time.DateOnly), history{s}, (ran - began).Seconds(),
		(realTime() - ran).Seconds())
}

// eventually repeats f until it holds. It steps the clock meanwhile, so that nobody waits for periodic jobs.
//
// It fails with the violation that it saw most often. The last one may only be an effect of moving the clock.
func (w *world) eventually(f func()) {
	w.eventuallyInSteps(4*time.Minute, f) // less than the tolerance between the voters' clocks
}

// eventuallyInSteps is eventually with the longest step of the clock.
func (w *world) eventuallyInSteps(longest time.Duration, f func()) {
	end, skip := realTime()+*patience, 15*time.Second
	tell, told := realTime()+10*time.Second, false
	seen, commonest := map[violation]int{}, violation{}

	for pause, tries := 50*time.Millisecond, 1; ; pause, tries = min(2*pause, time.Second), tries+1 {
		v := catch(f)
		if v == nil {
			return
		}
		if seen[*v]++; seen[*v] >= seen[commonest] {
			commonest = *v
		}
		if !told && realTime() > tell {
			told = true
			fmt.Fprintf(w.log, "    waiting until %s: %.300q\n", v.rule, v.detail)
		}

		// On a busy machine the tries are few, and it takes 40 steps until an hourly job has run twice.
		if realTime() > end && tries > 40 || realTime() > end+2**patience {
			fmt.Fprintf(w.log, "    the last of %d tries broke: %s: %.300q\n", tries, v.rule, v.detail)
			panic(&commonest)
		}
		if pause >= 200*time.Millisecond {
			clock.step(skip)
			if skip >= time.Minute { // with the time since its last round, that can look like a resume
				w.vouchWhereCutOff()
			}
			skip = min(2*skip, longest)
		}
		time.Sleep(pause)
	}
}

// inTime is eventually for what a node measures on the monotonic clock. Moving that disturbs calls, so it lets d pass only every few seconds.
func (w *world) inTime(d time.Duration, f func()) {
	w.eventuallyWith(func() { clock.pass(d) }, 4*time.Second, f)
}

// hourly is eventually for what waits for the next run of an hourly job.
func (w *world) hourly(f func()) {
	w.eventuallyWith(func() { clock.step(time.Hour) }, 2*time.Second, f)
}

func (w *world) eventuallyWith(moveClock func(), every time.Duration, f func()) {
	last := realTime()
	w.eventually(func() {
		if realTime()-last > every {
			moveClock()
			w.vouchWhereCutOff()
			last = realTime()
		}
		f()
	})
}

func (w *world) close(keep bool) (err error) {
	defer clock.reset()
	w.disconnect()
	if w.disk != nil {
		w.disk.set(noFault) // a process cannot end during a call that hangs
	}
	if w.net != nil {
		err = w.net.Stop()
	}
	if w.disk != nil {
		err = errors.Join(err, w.disk.close())
	}
	w.router.close()
	if w.bucket != nil {
		w.bucket.Close()
	}
	if keep {
		fmt.Fprintln(w.log, "the network's directory is kept:", w.dir)
		return err
	}
	return errors.Join(err, os.RemoveAll(w.dir))
}
