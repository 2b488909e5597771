// Command fulltext measures how fast scans become searchable, and how much that slows people down.
//
//	go run ./deploy/bench/fulltext [--quick] [--json] [--pages N] [--dengbei PROGRAM] [--dir DIRECTORY]
//
// A real node registers pages of 560 printed characters. The time from then until a search finds them all is compared with that of stock
// Tesseract, of which one runs on each processor. So is the node's own figure for a page, which leaves out the wait after a registration.
// Then a search and a page of the viewer are timed on the idle node, and while it reads as many other pages. Use taskset for fewer processors.
package main

import (
	"context"
	"errors"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"time"

	"golang.org/x/sync/errgroup"

	"dengbei/deploy/bench/process"
	"dengbei/deploy/bench/report"
	"dengbei/deploy/internal/startup"
	"dengbei/node/nodepb"
)

type flags struct {
	report.Flags
	pages        int
	dengbei, dir string
}

func main() {
	var f flags
	f.Register(flag.CommandLine)
	flag.IntVar(&f.pages, "pages", 0, "how many `pages`; by default 100, with --quick 16")
	flag.StringVar(&f.dengbei, "dengbei", "", "the `program`; by default it is built")
	flag.StringVar(&f.dir, "dir", "", "`directory` for the data; by default a temporary one")
	process.Main("fulltext", startup.InTempDir(&f, &f.dir, run), nil)
}

func run(ctx context.Context, f *flags, dir string) (err error) {
	startup.Default(&f.pages, f.Quick, 100, 16)
	first, second := filepath.Join(dir, "first"), filepath.Join(dir, "second")
	paths, errFirst := writePages(first, f.pages, 1)
	_, errSecond := writePages(second, f.pages, 2)
	if err := errors.Join(errFirst, errSecond); err != nil {
		return err
	}
	stock, err := readWithStock(ctx, paths)
	if err != nil {
		return err
	}

	c, err := openCentre(ctx, f.dengbei, dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.network.Stop()) }()
	ours, err := c.makeSearchable(ctx, first, f.pages)
	if err != nil {
		return err
	}
	status, err := c.Registrar.FullText.Show(ctx, &nodepb.ShowFullTextRequest{})
	if err != nil {
		return err
	}
	reading := time.Duration(status.GetSecondsPerPage() * float64(time.Second))
	idle, busy, err := c.compareWaits(ctx, filepath.Base(paths[0]), second)
	if err != nil {
		return err
	}

	r := report.New("fulltext")
	r.SetQuick(f.Quick)
	add := func(name string, ours, peer time.Duration, peerName string) {
		r.Add(report.Row{Name: name, Unit: "ms", Ours: 1000 * ours.Seconds(), Peer: 1000 * peer.Seconds(), PeerName: peerName, Ratio: peer.Seconds() / ours.Seconds()})
	}
	add("until searchable, for each page", ours/time.Duration(f.pages), stock/time.Duration(f.pages), "stock Tesseract")
	add("once OCR has begun, for each page", reading, stock/time.Duration(f.pages), "stock Tesseract")
	add("a search during OCR: median", median(busy.search), median(idle.search), "the idle node")
	add("a page during OCR: median", median(busy.page), median(idle.page), "the idle node")
	return r.Print(os.Stdout, f.JSON)
}

func readWithStock(ctx context.Context, paths []string) (time.Duration, error) {
	began := time.Now()
	var all errgroup.Group
	all.SetLimit(runtime.GOMAXPROCS(0))
	for _, path := range paths {
		cmd := exec.CommandContext(ctx, "tesseract", path, "stdout", "-l", "chi_sim")
		cmd.Env = append(os.Environ(), "OMP_THREAD_LIMIT=1")
		all.Go(cmd.Run)
	}
	err := all.Wait()
	return time.Since(began), err
}
