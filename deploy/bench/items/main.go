// Command items measures the item index: how long it takes to fill, its size and memory, and the time of searches and browsing.
//
//	go run ./deploy/bench/items [--quick] [--json] [--items N] [--searches N] [--dir DIRECTORY]
//	go run ./deploy/bench/items --record MEGABYTES [--json] [--dengbei PROGRAM] [--dir DIRECTORY]
//
// The index is internal to the node, so the measuring is BenchmarkIndex of its package, which this program builds and runs. The items are
// made up: yearly deliveries of 2,000 from 100 offices, every fourth with 200 characters of text. Reading lists and extracting text are
// not included.
//
// With --record it measures instead how long the first page of an item takes at a real node, from one record of that size.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"

	"dengbei/deploy/bench/process"
	"dengbei/deploy/bench/report"
	"dengbei/deploy/internal/startup"
)

type flags struct {
	report.Flags
	items, searches int
	record          int
	dengbei, dir    string
}

func main() {
	var f flags
	f.Register(flag.CommandLine)
	flag.IntVar(&f.items, "items", 0, "how many `items`; by default 1,000,000, with --quick 100,000")
	flag.IntVar(&f.searches, "searches", 100, "how many `searches` of each kind")
	flag.IntVar(&f.record, "record", 0, "measure the first page of an item in a record of so many `megabytes`")
	flag.StringVar(&f.dengbei, "dengbei", "", "the `program` for --record; by default it is built")
	flag.StringVar(&f.dir, "dir", "", "`directory` for the index; by default a temporary one")
	process.Main("items", startup.InTempDir(&f, &f.dir, run), nil)
}

func run(ctx context.Context, f *flags, dir string) error {
	startup.Default(&f.items, f.Quick, 1_000_000, 100_000)
	r := report.New("items")
	r.SetQuick(f.Quick)
	measure := index
	if f.record > 0 {
		measure = firstPage
	}
	if err := measure(ctx, f, dir, r); err != nil {
		return err
	}
	return r.Print(os.Stdout, f.JSON)
}

// index builds and runs the benchmark of the index.
func index(ctx context.Context, f *flags, dir string, r *report.Report) error {
	program := filepath.Join(dir, "itemindex.test")
	build := exec.CommandContext(ctx, "go", "test", "-c", "-vet=off", "-o", program, "dengbei/node/internal/holdings/itemindex")
	build.Stderr = os.Stderr
	if err := build.Run(); err != nil {
		return fmt.Errorf("build the benchmark: %w", err)
	}
	cmd := exec.CommandContext(ctx, program, "-test.run=^$", "-test.bench=^BenchmarkIndex$", "-test.benchtime=1x",
		"-items="+strconv.Itoa(f.items), "-searches="+strconv.Itoa(f.searches))
	cmd.Env = append(os.Environ(), "TMPDIR="+dir, "GOTMPDIR="+dir)
	out, err := cmd.CombinedOutput()
	if err != nil {
		return fmt.Errorf("run the benchmark: %w\n%s", err, out)
	}
	r.Note("%d items, %d searches of each kind; goals: p95 at most 100 ms, peak memory at most 400 MB", f.items, f.searches)
	for line := range strings.Lines(string(out)) {
		if fields := strings.Split(strings.TrimSpace(line), "\t"); len(fields) == 4 && fields[0] == "figure" {
			value, err := strconv.ParseFloat(fields[2], 64)
			if err != nil {
				return fmt.Errorf("figure %q: %w", fields[1], err)
			}
			r.Add(report.Row{Name: fields[1], Ours: value, Unit: fields[3]})
		}
	}
	return nil
}
