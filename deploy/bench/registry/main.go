// Command registry measures how fast three nodes register and answer, beside three nodes of etcd on this machine: processes
// on the loopback, everything synced to disk before it is confirmed.
//
//	go run ./deploy/bench/registry [--quick] [--json] [--rounds N] [--seconds N] [--only TEXT] [--etcd PROGRAM] [--against PROGRAM] [--dir DIRECTORY]
//
// A registration is one call to the leader with a signed submission of one record; etcd puts a value of the same size under a
// key of its own. Both are asked by the same generator of load in this process, in turn. A registration also makes a number, a
// leaf of the log and its indexes, has a signature checked, and travels under TLS, which etcd's calls do not. It ends with the number:
// the certificate, which its centre signs afterwards, is not measured, for nobody has decided on these records.
//
// Under such load the catalogue falls behind. Each kind of registration is also counted until all three have caught up, and the next
// begins only then.
//
// With --against another build of dengbei takes the place of etcd, in many short pairs.
//
// A ratio above 1 says that dengbei is faster.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"dengbei/deploy/bench/process"
	"dengbei/deploy/bench/report"
	"dengbei/deploy/e2e/network"
	"dengbei/deploy/internal/startup"
)

type flags struct {
	report.Flags
	rounds  int
	seconds int
	only    string
	etcd    string
	against string
	dir     string
}

func main() {
	var f flags
	f.Register(flag.CommandLine)
	flag.IntVar(&f.rounds, "rounds", 0, "how often everything is run; by default 3, with --quick 1; ten times that with --against")
	flag.IntVar(&f.seconds, "seconds", 0, "how many `seconds` each kind of load lasts; by default 5, with --quick 1")
	flag.StringVar(&f.only, "only", "", "only kinds of load whose name has this `text`")
	flag.StringVar(&f.etcd, "etcd", "etcd", "etcd's `program`")
	flag.StringVar(&f.against, "against", "", "compare with this dengbei `program` instead of etcd")
	flag.StringVar(&f.dir, "dir", "", "`directory` for the nodes' data; by default a temporary one")
	process.Main("registry", startup.InTempDir(&f, &f.dir, run), nil)
}

// store is a cluster under load.
type store interface {
	// prepare makes what n writes will send, so that making it is not measured.
	prepare(n int) error
	// write does write i of those prepared, as one of the clients.
	write(ctx context.Context, client, i int) error
	// read reads something that was written.
	read(ctx context.Context, client int, linearizable bool) error
	// pids are the nodes' processes.
	pids() []int
	stop() error
}

func run(ctx context.Context, f *flags, dir string) (err error) {
	if f.rounds == 0 {
		f.rounds = 3
		if f.Quick {
			f.rounds = 1
		}
		if f.against != "" {
			f.rounds *= 10
		}
	}
	startup.Default(&f.seconds, f.Quick, 5, 1)
	r := report.New("registry")
	r.SetQuick(f.Quick)
	programs, err := network.Build(ctx, dir)
	if err != nil {
		return err
	}
	if f.against != "" {
		if err := against(ctx, f, programs, dir, r); err != nil {
			return err
		}
		return r.Print(os.Stdout, f.JSON)
	}
	r.Note("three nodes each, %d rounds of %d s, medians", f.rounds, f.seconds)
	peer, err := process.FindPeer(ctx, "etcd", f.etcd, "--version")
	if err != nil {
		r.NotCompared("etcd", err)
	}
	b := &bench{loads: loads(f.only), length: time.Duration(f.seconds) * time.Second, results: map[string]map[bool][]result{}}
	for round := range f.rounds {
		for _, theirs := range []bool{round%2 == 1, round%2 == 0} {
			if theirs && peer.Path == "" {
				continue
			}
			at := filepath.Join(dir, fmt.Sprintf("%d-%t", round, theirs))
			if err := os.Mkdir(at, 0o700); err != nil {
				return err
			}
			s, err := open(ctx, programs, peer, theirs, at)
			if err != nil {
				return err
			}
			err = b.round(ctx, s, theirs)
			if err := errors.Join(err, s.stop(), os.RemoveAll(at)); err != nil {
				return err
			}
		}
	}
	b.report(r, peer.Version)
	return r.Print(os.Stdout, f.JSON)
}

func open(ctx context.Context, programs network.Programs, peer process.Peer, theirs bool, dir string) (store, error) {
	if theirs {
		return openEtcd(ctx, peer.Path, dir)
	}
	return openDengbei(ctx, programs, dir)
}

// result is what one kind of load came to.
type result struct {
	done     int     // operations
	rate     float64 // operations per second
	p50, p99 float64 // milliseconds
	listed   float64 // operations per second until the catalogues had them too; 0 if there are none
	cpu      float64 // of the nodes for one operation, microseconds
}

type bench struct {
	loads   []load
	length  time.Duration
	results map[string]map[bool][]result // by load; true = the peer's
}

// fastest bounds how many writes are prepared for a second.
const fastest = 20_000

// loads are the kinds of load with a text in their names, in the order in which they run.
func loads(only string) []load {
	all := []load{}
	for _, clients := range []int{1, 16, 64, 256} {
		all = append(all, load{name: fmt.Sprintf("registrations, %d at a time", clients), clients: clients, what: writes})
	}
	all = append(all, load{name: "registrations in batches of 64, 16 at a time", clients: 16, what: batches})
	for _, clients := range []int{64, 256} {
		all = append(all, load{name: fmt.Sprintf("linearizable reads, %d at a time", clients), clients: clients, what: linearizable},
			load{name: fmt.Sprintf("local reads, %d at a time", clients), clients: clients, what: local})
	}
	return slices.DeleteFunc(all, func(l load) bool { return !strings.Contains(l.name, only) })
}

type load struct {
	name    string
	clients int
	what    kind
}

type kind int

const (
	writes kind = iota
	batches
	linearizable
	local
)

const batchRecords = 64

// batcher is a store that registers many records with one call.
type batcher interface {
	prepareBatches(n, records int) error
}

// lister is a store with catalogues that follow what is written.
type lister interface {
	// awaitListed returns when all have caught up.
	awaitListed(ctx context.Context) error
}

// warm writes and reads over every connection, so that none is opened while it is measured, and there is something to read.
func warm(ctx context.Context, s store) error {
	if err := s.prepare(conns); err != nil {
		return fmt.Errorf("the first writes: %w", err)
	}
	for i := range conns {
		if err := s.write(ctx, i*clientsEach, i); err != nil {
			return fmt.Errorf("the first writes: %w", err)
		}
		if err := s.read(ctx, i*clientsEach, true); err != nil {
			return fmt.Errorf("the first reads: %w", err)
		}
	}
	return nil
}

func (b *bench) round(ctx context.Context, s store, theirs bool) error {
	if err := warm(ctx, s); err != nil {
		return err
	}
	for _, l := range b.loads {
		most := int(b.length.Seconds() * fastest)
		do := func(ctx context.Context, client, i int) error { return s.write(ctx, client, i) }
		worth := 1.0
		var err error
		switch l.what {
		case writes:
			err = s.prepare(most)
		case batches:
			x, ok := s.(batcher)
			if !ok {
				continue
			}
			most, worth = most/10, batchRecords
			err = x.prepareBatches(most, batchRecords)
		default:
			most = 1 << 30
			do = func(ctx context.Context, client, _ int) error { return s.read(ctx, client, l.what == linearizable) }
		}
		if err != nil {
			return fmt.Errorf("%s: %w", l.name, err)
		}
		before, err := process.CPU(s.pids()...)
		if err != nil {
			return err
		}
		began := time.Now()
		got, err := press(ctx, l.clients, most, b.length, do)
		if x, ok := s.(lister); ok && err == nil && l.what <= batches {
			err = x.awaitListed(ctx)
			got.listed = float64(got.done) * worth / time.Since(began).Seconds()
		}
		if err != nil {
			return fmt.Errorf("%s: %w", l.name, err)
		}
		after, err := process.CPU(s.pids()...)
		if err != nil {
			return err
		}
		got.rate, got.cpu = got.rate*worth, float64((after-before)/time.Microsecond)/(float64(got.done)*worth)
		if b.results[l.name] == nil {
			b.results[l.name] = map[bool][]result{}
		}
		b.results[l.name][theirs] = append(b.results[l.name][theirs], got)
	}
	return nil
}

func (b *bench) report(r *report.Report, peer string) {
	for _, l := range b.loads {
		ours, theirs := b.results[l.name][false], b.results[l.name][true]
		for _, m := range []struct {
			what, unit string
			of         func(result) float64
			higher     bool
		}{
			{"rate", "/s", func(x result) float64 { return x.rate }, true},
			{"p50", "ms", func(x result) float64 { return x.p50 }, false},
			{"p99", "ms", func(x result) float64 { return x.p99 }, false},
			{"CPU of the nodes for each", "µs", func(x result) float64 { return x.cpu }, false},
		} {
			row := report.Row{Name: l.name + ", " + m.what, Unit: m.unit, Ours: median(ours, m.of)}
			if len(theirs) > 0 {
				row.Peer, row.PeerName = median(theirs, m.of), peer
				if row.Ratio = row.Ours / row.Peer; !m.higher {
					row.Ratio = row.Peer / row.Ours
				}
			}
			r.Add(row)
		}
		if listed := median(ours, func(x result) float64 { return x.listed }); listed > 0 {
			r.Add(report.Row{Name: l.name + ", rate until the catalogues have caught up", Unit: "/s", Ours: listed})
		}
	}
}

func median(all []result, of func(result) float64) float64 {
	values := make([]float64, len(all))
	for i, x := range all {
		values[i] = of(x)
	}
	slices.Sort(values)
	if len(values) == 0 {
		return 0
	}
	return (values[(len(values)-1)/2] + values[len(values)/2]) / 2
}
