// Command rehearsal takes a county's holdings from their import to their recovery, at several sizes.
//
//	go run ./deploy/bench/rehearsal [--quick] [--json] [--items 10000,100000] [--rounds 1] [--mbit 10] [--dengbei PROGRAM] [--dir DIRECTORY]
//
// An item is a JPEG page of about 100 kB, and a row in one CSV catalogue. A record has 1,000 items, and a repository 25,000. The county and
// its two holders run as real processes, without OCR. A run needs about five times the size of the holdings on disk.
//
// Each stage has its time, the CPU time of all nodes, and the peak memory of the owner and of the larger holder. The ratios compare the
// cost of one item with that at the first size. With several rounds, times are medians and memory is the highest.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"dengbei/deploy/bench/process"
	"dengbei/deploy/bench/report"
	"dengbei/deploy/internal/startup"
)

// minItems leaves a record to purge beside the one that is viewed.
const minItems = 20

type flags struct {
	report.Flags
	rounds, mbit        int
	items, dengbei, dir string
}

func main() {
	var f flags
	f.Register(flag.CommandLine)
	flag.StringVar(&f.items, "items", "", "`numbers` of items; by default 10000,100000, with --quick 100,1000")
	flag.IntVar(&f.rounds, "rounds", 1, "how many `times` all sizes are run")
	flag.IntVar(&f.mbit, "mbit", 10, "`Mbit/s` of the county's line until the first item is shown")
	flag.StringVar(&f.dengbei, "dengbei", "", "the `program`; by default it is built")
	flag.StringVar(&f.dir, "dir", "", "`directory` for the data; by default a temporary one")
	process.Main("rehearsal", startup.InTempDir(&f, &f.dir, run), nil)
}

func (f *flags) sizes() (sizes []int, _ error) {
	usual := "10000,100000"
	if f.Quick {
		usual = "100,1000"
	}
	for word := range strings.SplitSeq(cmp.Or(f.items, usual), ",") {
		n, err := strconv.Atoi(strings.TrimSpace(word))
		if err != nil || n < minItems {
			return nil, fmt.Errorf("--items %q: want numbers of at least %d, with commas between them", f.items, minItems)
		}
		sizes = append(sizes, n)
	}
	return sizes, nil
}

func run(ctx context.Context, f *flags, dir string) error {
	sizes, err := f.sizes()
	if err != nil {
		return err
	}
	if f.rounds < 1 || f.mbit < 1 {
		return errors.New("--rounds and --mbit must be at least 1")
	}
	program, err := process.Dengbei(ctx, f.dengbei, dir)
	if err != nil {
		return err
	}

	r := report.New("rehearsal")
	r.SetQuick(f.Quick)
	r.Note("the county's line has %d Mbit/s from the start of the recovery until the first item is shown", f.mbit)
	results := make([]*result, len(sizes))
	for i, items := range sizes {
		results[i] = &result{costs: map[string][]cost{}}
		if results[i].source, err = writeSource(dir, items); err != nil {
			return err
		}
	}

	for i := 0; i < f.rounds*len(sizes) && err == nil; i++ {
		err = rehearse(ctx, program, dir, f.mbit, results[i%len(sizes)])
	}
	for _, x := range results {
		x.addTo(r, results[0])
	}
	return errors.Join(err, r.Print(os.Stdout, f.JSON)) // a run that is interrupted still prints what it has measured
}

// result is what the rounds at one size have measured.
type result struct {
	source       source
	repositories int
	costs        map[string][]cost // by stage, one for each round
}

// addTo reports the stages that have ended, beside those of the first size.
func (x *result) addTo(r *report.Report, first *result) {
	r.Note("%d items: %.2f GB in %d repositories", x.source.items, float64(x.source.sizeBytes)/1e9, x.repositories)
	for _, s := range stages {
		if len(x.costs[s.name]) == 0 {
			continue
		}
		name, c := fmt.Sprintf("%d items: %s, ", x.source.items, s.name), combine(x.costs[s.name])
		r.Add(report.Row{Name: name + "time", Unit: "s", Ours: c.wall.Seconds()})
		r.Add(report.Row{Name: name + "CPU", Unit: "s", Ours: c.cpu.Seconds()})
		r.Add(report.Row{Name: name + "peak memory of the owner", Unit: "MB", Ours: float64(c.ownerPeak) / 1e6})
		r.Add(report.Row{Name: name + "peak memory of a holder", Unit: "MB", Ours: float64(c.holderPeak) / 1e6})
		if x == first {
			continue
		}

		ours, peer := x.millisPerItem(c), first.millisPerItem(combine(first.costs[s.name]))
		r.Add(report.Row{
			Name: name + "time for each", Unit: "ms", Ours: ours,
			Peer: peer, PeerName: fmt.Sprintf("%d items", first.source.items), Ratio: peer / ours,
		})
	}
}

func (x *result) millisPerItem(c cost) float64 {
	return c.wall.Seconds() * 1000 / float64(x.source.items)
}

// combine returns the median times and the highest memory of some rounds.
func combine(rounds []cost) (all cost) {
	var walls, cpus []time.Duration
	for _, c := range rounds {
		walls, cpus = append(walls, c.wall), append(cpus, c.cpu)
		all.ownerPeak, all.holderPeak = max(all.ownerPeak, c.ownerPeak), max(all.holderPeak, c.holderPeak)
	}
	slices.Sort(walls)
	slices.Sort(cpus)
	all.wall, all.cpu = walls[len(walls)/2], cpus[len(cpus)/2]
	return all
}
