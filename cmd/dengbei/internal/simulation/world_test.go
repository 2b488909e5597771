//go:build e2e && linux

package simulation

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"time"

	"dengbei/deploy/e2e/network"
)

// world is a running network and the model of what must be true in it.
type world struct {
	model
	ctx    context.Context
	log    io.Writer
	dir    string
	net    *network.Network
	policy string // the file with the keys of the first day, or of the last recovery of the network
	bucket *bucketServer
	router *router
	disk   *faultyDisk         // while one is mounted
	packs  map[string][]string // the marks in each pack that was searched

	random *rand.Rand    // of the present step
	done   history       // the steps that happened
	passed time.Duration // by events; unlike the clock, it is the same in every replay
	serial int

	skipped map[string]string // the events for which this machine lacks the means, and why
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

// pick chooses one of those that fit, at a running centre. Without one the event is impossible.
func pick[T located](w *world, all []T, fits func(T) bool) T {
	return oneOf(w, filter(all, func(x T) bool { return x.place().up() && fits(x) })...)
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

// try lets an event happen if it can, and checks the network.
func (w *world) try(s step) {
	e, _ := eventNamed(s.event)
	began := realTime()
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
	w.check()
	fmt.Fprintf(w.log, "%3d %s %-24s %.1f s, checked in %.1f s\n", len(w.done), today().Format(time.DateOnly), history{s}, (ran - began).Seconds(),
		(realTime() - ran).Seconds())
}

// eventually repeats f until it holds. It steps the clock meanwhile, so that nobody waits for periodic jobs.
func (w *world) eventually(f func()) {
	end, skip := realTime()+*patience, 15*time.Second
	tell := realTime() + 10*time.Second
	for pause, tries := 50*time.Millisecond, 1; ; pause, tries = min(2*pause, time.Second), tries+1 {
		v := catch(f)
		if v == nil {
			return
		}
		// On a busy machine the tries are few, and it takes 40 steps until an hourly job has run twice.
		if realTime() > end && tries > 40 || realTime() > end+2**patience {
			panic(v)
		}
		if realTime() > tell {
			fmt.Fprintf(w.log, "    waiting until %s: %.200q\n", v.rule, v.detail)
			tell = end + 2**patience
		}
		if pause >= 200*time.Millisecond {
			clock.step(skip)
			skip = min(2*skip, 4*time.Minute) // less than the tolerance between the voters' clocks
		}
		time.Sleep(pause)
	}
}

// inTime is eventually for what a node measures on the monotonic clock. Moving that disturbs calls, so it lets d pass only every few seconds.
func (w *world) inTime(d time.Duration, f func()) {
	last := realTime()
	w.eventually(func() {
		if realTime()-last > 4*time.Second {
			clock.pass(d)
			last = realTime()
		}
		f()
	})
}

// The centres. The county and the district have units; the others vote and hold copies.
const (
	province = "330000" // has the CA at first
	hangzhou = "330100"
	ningbo   = "330200" // above the county and the district
	county   = "330282"
	district = "330205" // takes over the county
	wenzhou  = "330300" // joins later
)

func (w *world) spec(slot int, code string, longitude, latitude float64) network.Spec {
	return network.Spec{
		Code: code, Voter: slot <= 3, Longitude: longitude, Latitude: latitude, Bare: true,
		Env: []string{fmt.Sprint(envSlot, "=", slot), "GOMAXPROCS=1", "GOGC=300"},
		More: "accounts: {idle: 2h, session: 24h, password_age: 8760h}\n" +
			fmt.Sprintf("proxy: %q\ncarriers: {folders: [%q]}\n", w.router.proxyFor(code), filepath.Join(w.dir, "media")),
	}
}

// found starts the network, on the same day in every replay.
func (w *world) found() {
	clock.step(time.Date(2031, time.March, 3, 9, 0, 0, 0, beijing).Sub(today()))
	self, err := os.Executable()
	must(err)
	w.dir, err = os.MkdirTemp("", "dengbei-years-")
	must(err)
	must(os.Mkdir(filepath.Join(w.dir, "office"), 0o700))
	w.bucket, w.packs = newBucketServer(filepath.Join(w.dir, "volumes")), map[string][]string{}
	w.net, err = network.Open(w.ctx, network.Programs{Dengbei: self}, []network.Spec{
		w.spec(1, province, 120.153, 30.267), w.spec(2, hangzhou, 120.209, 30.246), w.spec(3, ningbo, 121.622, 29.860),
		w.spec(4, county, 121.266, 30.170), w.spec(5, district, 121.555, 29.887),
	}, w.dir)
	must(err)
	for range 2 {
		key := w.path("officer-key")
		_, err := w.command("", "escrow", "officer-key", "-o", key)
		must(err)
		w.shareKeys = append(w.shareKeys, key)
	}
	for _, c := range w.net.Centres {
		w.addCentre(c)
	}
	w.ca = w.centre(province)
	w.caShares = w.splitKeys(w.ca, "--ca")
	w.agree(w.centre(province))
	w.agree(w.centre(hangzhou))
	for _, code := range []string{county, county, district} {
		w.newUnit(w.centre(code))
	}
	w.fetchPolicy()
}

func (w *world) fetchPolicy() {
	w.eventually(w.quiet)
	w.policy = w.path("policy")
	w.ca.registrar.do("policy get", "-o", w.policy)
}

func (w *world) close(failed bool) (err error) {
	defer clock.reset()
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
	if failed && w.log != io.Discard && os.Getenv(network.EnvKeep) == "1" {
		fmt.Fprintln(w.log, "the network's directory is kept:", w.dir)
		return err
	}
	return errors.Join(err, os.RemoveAll(w.dir))
}
