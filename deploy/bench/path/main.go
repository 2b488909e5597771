// Command path measures the whole path of a record at real nodes: from the unit through inspection, decision, backup and certificate to two
// off-site copies, and its restore. The same files go through a chain of stock tools in the same run.
//
//	go run ./deploy/bench/path [--quick] [--json] [--workloads pages,scans,small,dump,many,large,download,recovery]
//		[--scans MB] [--small N] [--dump MB] [--many N] [--large MB]
//		[--dengbei PROGRAM] [--restic PROGRAM] [--openssl PROGRAM] [--dir DIRECTORY]
//
// The stock chain is openssl dgst with SHA-256 and with SM3, restic backup, and restic copy to two more repositories. The two digests run
// side by side, and so do the two copies. It neither inspects nor reads back, and uses no network. Its restore is restic restore, sync and both
// digests. A run needs six times the size of the scans on disk.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"dengbei/deploy/bench/process"
	"dengbei/deploy/bench/report"
	"dengbei/deploy/internal/startup"
)

type flags struct {
	report.Flags
	workloads                     string
	scansMB, small, dumpMB, many  int
	largeMB                       int
	ocr                           bool
	dengbei, restic, openssl, dir string
}

func main() {
	var f flags
	f.Register(flag.CommandLine)
	flag.StringVar(&f.workloads, "workloads", "scans,small,dump", "the `workloads` to run")
	flag.IntVar(&f.scansMB, "scans", 0, "`megabytes` of scans; by default 500, with --quick 20")
	flag.IntVar(&f.small, "small", 0, "how many small `submissions`; by default 20, with --quick 2")
	flag.IntVar(&f.dumpMB, "dump", 0, "`megabytes` of the dump; by default 100, with --quick 5")
	flag.IntVar(&f.many, "many", 0, "how many small `files`; by default 20,000, with --quick 200")
	flag.IntVar(&f.largeMB, "large", 0, "`megabytes` of the large file; by default 5,000, with --quick 40")
	flag.BoolVar(&f.ocr, "ocr", false, "the owner reads scans with Tesseract, which the stock tools do not")
	flag.StringVar(&f.dengbei, "dengbei", "", "the `program` to measure; by default it is built")
	flag.StringVar(&f.restic, "restic", "restic", "stock restic's `program`")
	flag.StringVar(&f.openssl, "openssl", "openssl", "OpenSSL's `program`")
	flag.StringVar(&f.dir, "dir", "", "`directory` for all data; by default a temporary one")
	process.Main("path", startup.InTempDir(&f, &f.dir, run), nil)
}

// chosen returns the workloads that the flags ask for.
func (f *flags) chosen() ([]workload, error) {
	if min(f.scansMB, f.small, f.dumpMB, f.many, f.largeMB) < 0 {
		return nil, errors.New("--scans, --small, --dump, --many and --large must not be negative")
	}
	scansMB, submissions, dumpMB, files, largeMB, items := 500, 20, 100, 20_000, 5000, 500
	if f.Quick {
		scansMB, submissions, dumpMB, files, largeMB, items = 20, 2, 5, 200, 40, 5
	}
	var all []workload
	for name := range strings.SplitSeq(f.workloads, ",") {
		switch name {
		case "pages":
			all = append(all, pages(items))
		case "scans":
			all = append(all, scans(name, cmp.Or(f.scansMB, scansMB)))
		case "small":
			all = append(all, small(cmp.Or(f.small, submissions)))
		case "dump":
			all = append(all, dump(cmp.Or(f.dumpMB, dumpMB)))
		case "many":
			all = append(all, many(cmp.Or(f.many, files)))
		case "large":
			all = append(all, large(cmp.Or(f.largeMB, largeMB)))
		case "download":
			all = append(all, download(cmp.Or(f.scansMB, scansMB)))
		case "recovery":
			if f.workloads != name {
				return nil, errors.New("recovery runs alone: it brings back all that the centre has")
			}
			all = append(all, recovery(cmp.Or(f.scansMB, scansMB)))
		default:
			return nil, fmt.Errorf("workload %q: want pages, scans, small, dump, many, large, download or recovery", name)
		}
	}
	return all, nil
}

func run(ctx context.Context, f *flags, dir string) (err error) {
	workloads, err := f.chosen()
	if err != nil {
		return err
	}
	r := report.New("path")
	r.SetQuick(f.Quick)
	r.Note("read and written count files and connections; holder is the larger figure of the two; stored is the growth of repositories and their documents")
	if f.ocr {
		r.Note("the owner searches scans for secrecy marks, and then reads their full text")
	}
	stock, err := findStock(ctx, f.restic, f.openssl, filepath.Join(dir, "stock"))
	if err != nil {
		r.NotCompared("restic", err)
	}
	program, err := process.Dengbei(ctx, f.dengbei, dir)
	if err != nil {
		return err
	}
	ours, err := startCentres(ctx, program, filepath.Join(dir, "network"), f.ocr)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, ours.network.Stop()) }()
	b := bench{ours: ours, stock: stock, report: r, input: filepath.Join(dir, "input"), restored: filepath.Join(dir, "restored")}
	for _, w := range workloads {
		if err := b.run(ctx, w); err != nil {
			return fmt.Errorf("%s: %w", w.name, err)
		}
	}
	return r.Print(os.Stdout, f.JSON)
}

// bench takes workloads through both paths.
type bench struct {
	ours            *centres
	stock           *stockChain // nil if its tools are missing
	report          *report.Report
	input, restored string
}

func (b *bench) run(ctx context.Context, w workload) error {
	b.report.Note("%s: %s", w.name, w.about)
	back := cmp.Or(w.back, &wayBack{(*centres).restore, (*stockChain).restore})
	var peer *usage
	var peerRestore stockRestore
	var numbers []string
	for i, s := range w.steps {
		if err := os.RemoveAll(b.input); err != nil {
			return err
		}
		folders, err := s.write(b.input)
		if err != nil {
			return err
		}
		if b.stock != nil {
			if peer, err = b.stock.submit(ctx, folders); err != nil {
				return err
			}
		}
		if b.stock != nil && i == len(w.steps)-1 { // its repositories are removed before ours take as much space
			peerRestore, err = back.stock(b.stock, ctx, folders, b.restored)
			if err := errors.Join(err, os.RemoveAll(b.restored), b.stock.clear()); err != nil {
				return err
			}
		}
		var got result
		if numbers, got, err = b.ours.submit(ctx, folders, w.flags); err != nil {
			return err
		}
		b.addRows(s.name, got, peer, true)
	}
	got, err := back.ours(b.ours, ctx, numbers, b.restored)
	if err != nil {
		return err
	}
	b.addRows(w.name+", restore", got, peerRestore.whole, false)
	if bare, ours := peerRestore.bare.Seconds(), got.unit.wall.Seconds(); bare > 0 {
		b.report.Add(report.Row{Name: w.name + ", restore: wall time, against no checks", Unit: "s", Ours: ours, Peer: bare, PeerName: "restic restore", Ratio: bare / ours})
	}
	return os.RemoveAll(b.restored)
}

// addRows reports one step. A restore stores nothing, and what its connection carried is what the unit has read.
func (b *bench) addRows(step string, got result, peer *usage, submitted bool) {
	add := func(role string, m metric, of, beside *usage) {
		row := report.Row{Name: step + ": " + m.name, OursName: role, Ours: m.of(of), Unit: m.unit}
		if beside != nil {
			row.Peer, row.PeerName, row.Ratio = m.of(beside), b.stock.name, m.of(beside)/row.Ours
		}
		b.report.Add(row)
	}
	all := got.all()
	add("", wallTime, &all, peer)
	for _, m := range []metric{cpuTime, readBytes, writtenBytes, fromDiskBytes, toDiskBytes} {
		add("all", m, &all, peer)
		add("unit", m, &got.unit, nil)
		add("owner", m, &got.owner, nil)
		add("holder", m, got.holder(m), nil)
	}
	add("unit", peakMemory, &got.unit, nil)
	add("owner", peakMemory, &got.owner, peer)
	add("holder", peakMemory, got.holder(peakMemory), nil)
	if !submitted {
		return
	}
	add("unit", sentBytes, &got.unit, nil)
	add("owner", sentBytes, &got.owner, nil)
	add("holder", sentBytes, got.holder(sentBytes), nil)
	add("owner", storedBytes, &got.owner, peer)
	add("holder", storedBytes, got.holder(storedBytes), nil)
}
