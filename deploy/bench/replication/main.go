// Command replication shows how fast copies move from centre to centre, how fast a lost centre gets its files back, and what it costs to
// find the few files that a large copy lacks.
//
//	go run ./deploy/bench/replication [--quick] [--json] [--size MiB] [--files NUMBER]
//		[--restic PROGRAM] [--rsync PROGRAM] [--rclone PROGRAM] [--dir DIRECTORY]
//
// Every centre is a process of its own. They speak gRPC over mutual TLS on the loopback as nodes do, and their repositories are real ones.
// "Hashed on the way" is the transfer alone: its ratio is to what plain TLS moves between the same two processes, taken before and after.
// "Synced and read back" is what a receipt needs, and the disk alone is its bound.
// rclone copies the same repository over TLS; rsync and restic from directory to directory.
//
// For the last part a holder has a copy of a million files, which are empty, and lacks a hundred. It is told that something is missing, not what.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"dengbei/deploy/bench/process"
	"dengbei/deploy/bench/report"
	"dengbei/deploy/internal/startup"
)

const (
	holders = 3

	// slowLink is what each holder gives a restore in bytes per second.
	slowLink = 20_000_000

	missing = 100
)

type flags struct {
	report.Flags
	restic, rsync, rclone, dir string
	mib, files                 int
}

func main() {
	var f flags
	f.Flags.Register(flag.CommandLine)
	flag.StringVar(&f.restic, "restic", "restic", "stock restic's `program`")
	flag.StringVar(&f.rsync, "rsync", "rsync", "rsync's `program`")
	flag.StringVar(&f.rclone, "rclone", "rclone", "rclone's `program`")
	flag.StringVar(&f.dir, "dir", "", "`directory` for repositories; by default a temporary one")
	flag.IntVar(&f.mib, "size", 0, "`MiB` of the repository that is copied; by default 1024, with --quick 256")
	flag.IntVar(&f.files, "files", 0, "`number` of files in the copy that lacks some; by default 1,000,000, with --quick 100,000")
	process.Main("replication", func(ctx context.Context) error {
		flag.Parse()
		return run(ctx, &f)
	}, children)
}

// bench is one run of the program.
type bench struct {
	*flags
	out   *report.Report
	dir   string
	trust *authority
	runs  int
}

func run(ctx context.Context, f *flags) (err error) {
	b := bench{flags: f, out: report.New("replication"), runs: 5}
	if f.Quick {
		b.runs = 3
	}
	startup.Default(&f.mib, f.Quick, 1024, 256)
	startup.Default(&f.files, f.Quick, 1_000_000, 100_000)
	if f.mib < 1 || f.files <= missing {
		return fmt.Errorf("--size %d, --files %d: want at least 1 and more than %d", f.mib, f.files, missing)
	}
	if b.dir, err = os.MkdirTemp(f.dir, "dengbei-bench-replication-"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(b.dir)) }()
	b.out.SetQuick(f.Quick)
	if b.trust, err = newAuthority(b.dir); err != nil {
		return err
	}
	for _, part := range []func(context.Context) error{b.copies, b.reconciliation} {
		if err := part(ctx); err != nil {
			return err
		}
	}
	return b.out.Print(os.Stdout, f.JSON)
}

// copies moves one repository between centres, and has other programs copy it.
func (b *bench) copies(ctx context.Context) (err error) {
	made, _, err := children.Run(ctx, task{Do: "make", Repository: b.path("owner"), MiB: b.mib})
	if err != nil {
		return err
	}
	owner, err := b.serve(ctx, ownerCode, b.path("owner"), 0)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, owner.close()) }()

	var plain, hashed, durable, disk []float64
	for range b.runs { // alternately, for others may use the machine
		for _, x := range []struct {
			do    string
			rates *[]float64
		}{{"plain", &plain}, {"hash", &hashed}, {"copy", &durable}} {
			got, _, err := b.pull(ctx, task{Do: x.do, From: []place{owner.place}, Bytes: made.Bytes})
			if err != nil {
				return err
			}
			*x.rates = append(*x.rates, got.rate())
		}
		rate, err := b.diskAlone()
		if err != nil {
			return fmt.Errorf("the disk alone: %w", err)
		}
		disk = append(disk, rate)
	}
	tls := median(plain)
	against := func(name string, ours float64) {
		b.out.Add(report.Row{Name: name, Ours: ours, Unit: "MiB/s", Peer: tls, PeerName: "plain TLS 1.3", Ratio: ours / tls})
	}
	against("one holder, hashed on the way", median(hashed))
	against("one holder, synced and read back", median(durable))
	against("the disk alone, synced and read back", median(disk))
	if err := b.three(ctx, owner, made); err != nil {
		return err
	}
	if err := b.restore(ctx, made); err != nil {
		return err
	}
	return b.peers(ctx, median(durable), made)
}

// three has as many holders copy at once. Each needs as much of the processors as one alone.
func (b *bench) three(ctx context.Context, owner *centre, made answer) error {
	var rates []float64
	for range b.runs {
		type outcome struct {
			answer
			err error
		}
		ends := make(chan outcome, holders)
		for range holders {
			go func() {
				got, _, err := b.pull(ctx, task{Do: "copy", From: []place{owner.place}, Bytes: made.Bytes})
				ends <- outcome{got, err}
			}()
		}
		var errs []error
		var slowest float64
		for range holders {
			o := <-ends
			errs = append(errs, o.err)
			slowest = max(slowest, o.Seconds)
		}
		if err := errors.Join(errs...); err != nil {
			return err
		}
		rates = append(rates, answer{Bytes: holders * made.Bytes, Seconds: slowest}.rate())
	}
	b.out.Add(report.Row{Name: "three holders at once, synced and read back, together", Ours: median(rates), Unit: "MiB/s"})
	return nil
}

// restore has a lost centre get everything from holders behind slow lines.
func (b *bench) restore(ctx context.Context, made answer) (err error) {
	var from []place
	for i := range holders {
		c, err := b.serve(ctx, fmt.Sprint(holderCode+i), b.path("owner"), slowLink)
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, c.close()) }()
		from = append(from, c.place)
	}
	got, _, err := b.pull(ctx, task{Do: "copy", From: from, Bytes: made.Bytes})
	if err != nil {
		return err
	}
	links := float64(holders*slowLink) / 1e6
	ours := float64(got.Bytes) / got.Seconds / 1e6
	b.out.Add(report.Row{Name: "restore from three holders behind lines of 20 MB/s", Ours: ours, Unit: "MB/s",
		Peer: links, PeerName: "the three lines", Ratio: ours / links})
	return nil
}

// pull has a process do a task with an empty repository, which is removed afterwards.
func (b *bench) pull(ctx context.Context, t task) (answer, process.Cost, error) {
	dir, err := os.MkdirTemp(b.dir, "holder")
	if err != nil {
		return answer{}, process.Cost{}, err
	}
	t.Credentials, t.Manifest, t.Repository = b.trust.of(holderCode-1), b.path("owner")+setSuffix, filepath.Join(dir, "copy")
	got, cost, err := children.Run(ctx, t)
	if err == nil && got.Bytes != t.Bytes {
		err = fmt.Errorf("%d bytes came of %d", got.Bytes, t.Bytes)
	}
	return got, cost, errors.Join(err, os.RemoveAll(dir))
}

func (b *bench) path(name string) string { return filepath.Join(b.dir, name) }

func median(all []float64) float64 {
	sorted := slices.Sorted(slices.Values(all))
	return sorted[len(sorted)/2]
}
