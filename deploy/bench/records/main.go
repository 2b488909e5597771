// Command records measures a node's registry with ten million records: the state that every node keeps, and the catalogue that answers
// questions about it.
//
//	go run ./deploy/bench/records [--quick] [--json] [--records N] [--together N] [--questions N] [--dir DIRECTORY] [--keep DIRECTORY]
//
// Records are applied as the log brings them, without the log, which `go run ./deploy/bench/registry` measures. The process that does it ends
// without closing anything, as with kill -9, and others go on from its files: how soon they answer, single records, words of titles, a
// snapshot, and the state of a new member made from it. With ten million records it takes some 20 minutes and 25 GB of disk.
//
// With --keep the records stay in a directory, and the next run asks them again instead of making others, or makes those that are missing if
// the one before was interrupted.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"dengbei/deploy/bench/process"
	"dengbei/deploy/bench/report"
	"dengbei/deploy/internal/startup"
)

type flags struct {
	report.Flags
	records   int
	together  int
	questions int
	dir       string
	keep      string
}

// task is what a process of its own does.
type task struct {
	Do        string
	Dir       string
	Records   int
	Together  int // records in a submission
	Questions int
}

// answer is what it found.
type answer struct {
	Seconds    float64   // of the task itself
	Made       int       // records
	Catalogue  float64   // seconds until the catalogue has caught up, or answers
	Look, Find quantiles // a record by its number, words of titles
	Bytes      int64
	Resident   int64
}

type quantiles struct{ Median, P99 float64 } // milliseconds

var children = process.Child[task, answer](do)

func main() {
	var f flags
	f.Register(flag.CommandLine)
	flag.IntVar(&f.records, "records", 0, "how many `records`; by default 10,000,000, with --quick 200,000")
	flag.IntVar(&f.together, "together", 1, "how many records a `submission` has, 1 to 64: many are made sooner")
	flag.IntVar(&f.questions, "questions", 2000, "how many `questions` of each kind")
	flag.StringVar(&f.dir, "dir", "", "`directory` for the data; by default a temporary one")
	flag.StringVar(&f.keep, "keep", "", "`directory` where the records stay for the next run, which asks those that it finds there")
	process.Main("records", func(ctx context.Context) error {
		flag.Parse()
		return run(ctx, &f)
	}, children)
}

func run(ctx context.Context, f *flags) error {
	startup.Default(&f.records, f.Quick, 10_000_000, 200_000)
	if f.together < 1 || f.together > group {
		return fmt.Errorf("--together %d: want 1 to %d", f.together, group)
	}
	dir := f.keep
	if dir == "" {
		temporary, err := os.MkdirTemp(f.dir, "dengbei-bench-")
		if err != nil {
			return err
		}
		defer os.RemoveAll(temporary)
		dir = temporary
	}
	kept, err := found(dir, f.records)
	if err != nil {
		return err
	}
	r := report.New("records")
	r.SetQuick(f.Quick)
	r.Note("%d records, %d in a submission", f.records, f.together)
	ask := func(what string) (answer, process.Cost, error) {
		a, cost, err := children.Run(ctx, task{Do: what, Dir: dir, Records: f.records, Together: f.together, Questions: f.questions})
		if err != nil {
			return a, cost, fmt.Errorf("%s: %w", what, err)
		}
		return a, cost, nil
	}
	add := func(name, unit string, figure float64) { r.Add(report.Row{Name: name, Unit: unit, Ours: figure}) }

	if kept {
		r.Note("the records were there already")
	} else {
		made, cost, err := ask("register")
		if err != nil {
			return err
		}
		add("registered", "/s", float64(made.Made)/made.Seconds)
		add("in the catalogue after", "s", made.Catalogue)
		add("registered: peak memory", "MiB", process.MiB(cost.PeakBytes))
		if err := os.WriteFile(filepath.Join(dir, completeFile), []byte(strconv.Itoa(f.records)), 0o640); err != nil {
			return err
		}
	}
	for _, part := range []string{stateDir, catalogueFile} {
		n, err := sizeOf(filepath.Join(dir, part))
		if err != nil {
			return err
		}
		add("on disk for each record: "+part, "bytes", float64(n)/float64(f.records))
	}

	open, _, err := ask("answer")
	if err != nil {
		return err
	}
	if !kept { // then nothing had to be recovered
		add("ready after kill -9: state", "s", open.Seconds)
		add("ready after kill -9: catalogue", "s", open.Catalogue)
	}
	add("record by its number: median", "ms", open.Look.Median)
	add("record by its number: p99", "ms", open.Look.P99)
	add("words of titles, 100 records: median", "ms", open.Find.Median)
	add("words of titles, 100 records: p99", "ms", open.Find.P99)
	add("after the questions: resident memory", "MiB", process.MiB(open.Resident))

	snapshot, _, err := ask("snapshot")
	if err != nil {
		return err
	}
	add("snapshot: time", "s", snapshot.Seconds)
	add("snapshot: size for each record", "bytes", float64(snapshot.Bytes)/float64(f.records))
	install, cost, err := ask("install")
	if err != nil {
		return err
	}
	add("installed on a new member: time", "s", install.Seconds)
	add("installed on a new member: peak memory", "MiB", process.MiB(cost.PeakBytes))
	return r.Print(os.Stdout, f.JSON)
}

// found reports whether dir holds as many records from an earlier run, and makes it if it is not there.
func found(dir string, records int) (bool, error) {
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return false, err
	}
	b, err := os.ReadFile(filepath.Join(dir, completeFile))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err == nil && string(b) != strconv.Itoa(records) {
		err = fmt.Errorf("%s holds %.20s records: ask for as many, or choose an empty directory", dir, b)
	}
	return err == nil, err
}

func sizeOf(path string) (n int64, err error) {
	files, err := filepath.Glob(path + "*") // with what SQLite keeps beside its file
	if err != nil {
		return 0, err
	}
	for _, f := range files {
		err := filepath.WalkDir(f, func(_ string, e fs.DirEntry, err error) error {
			if err != nil || e.IsDir() {
				return err
			}
			info, err := e.Info()
			if err == nil {
				n += info.Size()
			}
			return err
		})
		if err != nil {
			return 0, err
		}
	}
	return n, nil
}

func since(began time.Time) float64 { return time.Since(began).Seconds() }
