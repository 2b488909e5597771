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
	policy string // the file with the keys of the first day
	bucket *bucketServer
	packs  map[string][]string // the marks in each pack that was searched

	random *rand.Rand    // of the present step
	done   history       // the steps that happened
	passed time.Duration // by events; unlike the clock, it is the same in every replay
	serial int
}

// violation ends a history. Events and checks panic with it, so that they read as procedures.
type violation struct{ rule, detail string }

func (v *violation) String() string { return fmt.Sprintf("broken: %s: %s", v.rule, v.detail) }

// impossible ends an event that cannot happen now.
var impossible = &violation{rule: "an event is possible"}

func catch(f func()) (v *violation) {
	defer func() {
		if r := recover(); r != nil {
			if v, _ = r.(*violation); v == nil {
				panic(r)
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

// pick chooses one of those that fit. Without one the event is impossible.
func pick[T any](w *world, all []T, fits func(T) bool) T { return oneOf(w, filter(all, fits)...) }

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
	if v := catch(func() { e.run(w) }); v == impossible {
		w.done = w.done[:len(w.done)-1]
		return
	} else if v != nil {
		panic(v)
	}
	ran := realTime()
	w.check()
	fmt.Fprintf(w.log, "%3d %s %-24s %.1f s, checked in %.1f s\n", len(w.done), today().Format(time.DateOnly), history{s}, (ran - began).Seconds(),
		(realTime() - ran).Seconds())
}

// eventually repeats f until it holds. It steps the clock meanwhile, so that nobody waits for periodic jobs.
func (w *world) eventually(f func()) {
	end, skip := realTime()+*patience, 15*time.Second
	for pause := 50 * time.Millisecond; ; pause = min(2*pause, time.Second) {
		v := catch(f)
		if v == nil {
			return
		}
		if realTime() > end {
			panic(v)
		}
		if pause >= 200*time.Millisecond {
			clock.step(skip)
			skip = min(2*skip, 4*time.Minute) // less than the tolerance between the voters' clocks
		}
		time.Sleep(pause)
	}
}

// The centres. The county and the district have units; the others vote and hold copies.
const (
	province = "330000" // has the CA
	hangzhou = "330100"
	ningbo   = "330200" // above the county and the district
	county   = "330282"
	district = "330205" // takes over the county
	wenzhou  = "330300" // joins later
)

func spec(slot int, code string, longitude, latitude float64) network.Spec {
	return network.Spec{
		Code: code, Voter: slot <= 3, Longitude: longitude, Latitude: latitude, Bare: true,
		Env:  []string{fmt.Sprint(envSlot, "=", slot), "GOMAXPROCS=1", "GOGC=300"},
		More: "accounts: {idle: 2h, session: 24h, password_age: 8760h}\n",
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
		spec(1, province, 120.153, 30.267), spec(2, hangzhou, 120.209, 30.246), spec(3, ningbo, 121.622, 29.860),
		spec(4, county, 121.266, 30.170), spec(5, district, 121.555, 29.887),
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
	w.splitKeys(w.centre(province), "--ca")
	w.agree(w.centre(province))
	w.agree(w.centre(hangzhou))
	for _, code := range []string{county, county, district} {
		w.newUnit(w.centre(code))
	}
	w.eventually(w.quiet)
	w.policy = w.path("policy")
	w.centre(province).registrar.do("policy get", "-o", w.policy)
}

func (w *world) close(failed bool) (err error) {
	defer clock.reset()
	if w.net != nil {
		err = w.net.Stop()
	}
	if w.bucket != nil {
		w.bucket.Close()
	}
	if failed && w.log != io.Discard && os.Getenv(network.EnvKeep) == "1" {
		fmt.Fprintln(w.log, "the network's directory is kept:", w.dir)
		return err
	}
	return errors.Join(err, os.RemoveAll(w.dir))
}
