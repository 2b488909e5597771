// Command inspect shows what packing and inspecting a delivery costs: time, processor time and memory.
//
//	go run ./deploy/bench/inspect [--quick] [--json] [--files N] [--size MB] [--rows N] [--dengbei PROGRAM] [--dir DIRECTORY]
//
// It makes a folder as offices have them, of 100,000 files and 5 GB: XML, text, OFD, JPEG and PDF, most of them small. `dengbei pack` makes a package of it, and
// `dengbei inspect` inspects that, without a scanner: once from the disk, and again with what the system's cache has kept. Rates are of the files' size;
// a MB is a million bytes. The program fails if a step needs more than 400 MB of memory.
//
// It then inspects a folder with a catalogue of 100,000 rows and one with a tenth of them, and fails if the first takes more than 12 times as long.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"

	"dengbei/deploy/bench/process"
	"dengbei/deploy/bench/report"
	"dengbei/deploy/internal/startup"
)

// limitMB is what an office's machine can spare.
const limitMB = 400

type flags struct {
	report.Flags
	ours, dir string
	files     int
	rows      int
	mb        int64
}

func main() {
	var f flags
	f.Flags.Register(flag.CommandLine)
	flag.IntVar(&f.files, "files", 0, "how `many` files; by default 100,000, with --quick 2,000")
	flag.Int64Var(&f.mb, "size", 0, "`MB` of all files together; by default 5000, with --quick 100")
	flag.IntVar(&f.rows, "rows", 0, "`rows` of the larger catalogue; by default as many as files")
	flag.StringVar(&f.ours, "dengbei", "", "our `program`; by default it is built from this tree")
	flag.StringVar(&f.dir, "dir", "", "`directory` for the folder and its package; by default a temporary one")
	process.Main("inspect", func(ctx context.Context) error {
		flag.Parse()
		return run(ctx, &f)
	}, nil)
}

func run(ctx context.Context, f *flags) (err error) {
	startup.Default(&f.files, f.Quick, 100_000, 2000)
	startup.Default(&f.mb, f.Quick, 5000, 100)
	dir, err := os.MkdirTemp(f.dir, "dengbei-bench-inspect-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	program, err := process.Dengbei(ctx, f.ours, dir)
	if err != nil {
		return err
	}
	folder, packed := filepath.Join(dir, "2025年收文"), filepath.Join(dir, "package")
	sizeBytes, err := makeFolder(ctx, folder, f.files, f.mb*1e6)
	if err != nil {
		return fmt.Errorf("make the folder: %w", err)
	}
	r := report.New("inspect")
	r.SetQuick(f.Quick)
	r.Note("no scanner")
	mb := float64(sizeBytes) / 1e6
	var over error
	r.Add(report.Row{Name: "folder: files", Ours: float64(f.files), Unit: "files"})
	r.Add(report.Row{Name: "folder: size", Ours: mb, Unit: "MB"})
	for _, step := range []struct {
		name string
		args []string
		cold string // directory that is taken out of the system's cache before
	}{
		{"pack", []string{"pack", folder, "--output", packed, "--unit", "某某市民政局", "--year", "2025", "--json"}, folder},
		{"inspect", []string{"inspect", packed, "--json"}, packed},
		{"inspect again", []string{"inspect", packed, "--json"}, ""},
	} {
		if step.cold != "" {
			if err := process.Evict(step.cold); err != nil {
				return err
			}
		}
		cmd := exec.CommandContext(ctx, program, step.args...)
		cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
		cost, err := process.Measure(cmd)
		if err != nil {
			return fmt.Errorf("dengbei %s: %w", step.name, err)
		}
		r.Add(report.Row{Name: step.name + ": time", Ours: cost.Wall.Seconds(), Unit: "s"})
		r.Add(report.Row{Name: step.name + ": rate", Ours: mb / cost.Wall.Seconds(), Unit: "MB/s"})
		r.Add(report.Row{Name: step.name + ": processor time", Ours: cost.CPU.Seconds(), Unit: "s"})
		r.Add(report.Row{Name: step.name + ": read from disk", Ours: float64(cost.ReadBytes) / 1e6, Unit: "MB"})
		peak := float64(cost.PeakBytes) / 1e6
		r.Add(report.Row{Name: step.name + ": peak memory", Ours: peak, Unit: "MB"})
		if peak > limitMB {
			over = errors.Join(over, fmt.Errorf("%s: %.0f MB of memory, more than %d", step.name, peak, limitMB))
		}
	}
	slow, err := measureCatalogues(ctx, r, program, dir, max(cmp.Or(f.rows, f.files), 10), f.Quick)
	if err != nil {
		return err
	}
	return errors.Join(r.Print(os.Stdout, f.JSON), over, slow)
}
