// Command features times what users do, through the command, the JSON API and the console, in an archive of a usual size and in a tenfold one.
//
//	go run ./deploy/bench/features [--quick] [--json] [--items N] [--seed N] [--only WORD] [--dengbei PROGRAM] [--dir DIRECTORY]
//
// Each archive is a new centre without OCR. It has one record of so many items, each a text of 1 KB, and a small record for every twenty of
// them. A row has the CPU time of the node and the command in the large archive, and that in the small one as its peer. Its ratio is the growth
// that the feature may have, divided by the growth that it has, so one below 1 is too slow. The worst come first.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"

	"dengbei/deploy/bench/process"
	"dengbei/deploy/bench/report"
	"dengbei/deploy/internal/startup"
)

type flags struct {
	report.Flags
	items              int
	seed               uint64
	only, dengbei, dir string
}

func main() {
	var f flags
	f.Register(flag.CommandLine)
	flag.IntVar(&f.items, "items", 0, "how many `items` the small archive has; by default 1,000, with --quick 20")
	flag.Uint64Var(&f.seed, "seed", 1, "the `number` from which the holdings follow")
	flag.StringVar(&f.only, "only", "", "time only the features whose names have this `word`")
	flag.StringVar(&f.dengbei, "dengbei", "", "the `program`; by default it is built")
	flag.StringVar(&f.dir, "dir", "", "`directory` for the data; by default a temporary one")
	process.Main("features", startup.InTempDir(&f, &f.dir, run), nil)
}

func run(ctx context.Context, f *flags, dir string) (err error) {
	if startup.Default(&f.items, f.Quick, 1000, itemsPerSmallRecord); f.items < itemsPerSmallRecord {
		return fmt.Errorf("--items: want at least %d", itemsPerSmallRecord)
	}
	if f.dengbei, err = process.Dengbei(ctx, f.dengbei, dir); err != nil {
		return err
	}

	small, err := measureArchive(ctx, f, dir, f.items)
	if err != nil {
		return err
	}
	large, err := measureArchive(ctx, f, dir, 10*f.items)
	if err != nil {
		return err
	}

	r := report.New("features")
	r.SetQuick(f.Quick)
	r.Note("%d and %d items from seed %d; the memory is the node's peak during the feature, in the large archive", f.items, 10*f.items, f.seed)
	for _, row := range compare(r, small, large) {
		r.Add(row)
	}
	return r.Print(os.Stdout, f.JSON)
}

// compare returns a row for each feature that both archives have, the worst first. It notes the others.
func compare(r *report.Report, small, large []result) (rows []report.Row) {
	var absent []string
	for i, now := range large {
		before := small[i]
		if now.isAbsent || before.isAbsent {
			absent = append(absent, now.name)
			continue
		}

		growth := float64(now.cpu) / float64(before.cpu)
		rows = append(rows, report.Row{
			Name: now.name, Unit: "ms", Ours: now.cpu.Seconds() * 1000, OursName: fmt.Sprintf("%.0f MiB", process.MiB(now.peakBytes)),
			Peer: before.cpu.Seconds() * 1000, PeerName: fmt.Sprintf("grows %.1f times, may %.0f", growth, now.mayGrow), Ratio: float64(now.mayGrow) / growth,
		})
	}

	if len(absent) > 0 {
		r.Note("not measured, since these archives have nothing to show there: %q", absent)
	}
	slices.SortStableFunc(rows, func(a, b report.Row) int { return cmp.Compare(a.Ratio, b.Ratio) })
	return rows
}

func measureArchive(ctx context.Context, f *flags, dir string, items int) (results []result, err error) {
	a, err := openArchive(ctx, f, dir, items)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, a.network.Stop()) }()

	// The other features need what the first have made.
	if results, err = a.measureAll(ctx, a.filling(), ""); err != nil {
		return nil, err
	}
	more, err := a.measureAll(ctx, slices.Concat(a.commands(), a.routes(), a.pages()), f.only)
	return append(results, more...), err
}
