// Command holdings measures the import of existing holdings.
//
//	go run ./deploy/bench/holdings [--quick] [--json] [--rows 1000000] [--xml] [--items 20000,200000] [--dengbei PROGRAM] [--dir DIRECTORY]
//
// An item is a folder with one text file of 1 KB, and a row of nine columns in one CSV catalogue. Each measurement has a new centre, which
// runs as a real process, alone and without OCR.
//
// --rows are only planned. Each number of --items is planned and imported, until every item is registered and then until all can be searched.
// The ratios of the later sizes are against the first. The files of the first size are also given to dengbei submit, as one record.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"strconv"
	"strings"

	"dengbei/deploy/bench/process"
	"dengbei/deploy/bench/report"
	"dengbei/deploy/internal/startup"
	"dengbei/deploy/internal/synthetic"
)

type flags struct {
	report.Flags
	rows                int
	xml                 bool
	sizes               []int
	dengbei, dir, given string
}

func main() {
	var f flags
	f.Register(flag.CommandLine)
	flag.IntVar(&f.rows, "rows", -1, "how many `rows` are planned; by default 1000000, with --quick 10000")
	flag.BoolVar(&f.xml, "xml", false, "plan the rows from a catalogue in XML")
	flag.StringVar(&f.given, "items", "", "`numbers` of items that are imported; by default 20000,200000, with --quick 500,5000; 0 for none")
	flag.StringVar(&f.dengbei, "dengbei", "", "the `program`; by default it is built")
	flag.StringVar(&f.dir, "dir", "", "`directory` for the data; by default a temporary one")
	process.Main("holdings", startup.InTempDir(&f, &f.dir, run), nil)
}

func (f *flags) complete() error {
	rows, sizes := 1_000_000, "20000,200000"
	if f.Quick {
		rows, sizes = 10_000, "500,5000"
	}
	if f.rows < 0 {
		f.rows = rows
	}
	for word := range strings.SplitSeq(cmp.Or(f.given, sizes), ",") {
		n, err := strconv.Atoi(strings.TrimSpace(word))
		if err != nil || n < 0 {
			return fmt.Errorf("--items %q: want numbers, with commas between them", f.given)
		}
		if n > 0 {
			f.sizes = append(f.sizes, n)
		}
	}
	return nil
}

func run(ctx context.Context, f *flags, dir string) error {
	if err := f.complete(); err != nil {
		return err
	}
	program, err := process.Dengbei(ctx, f.dengbei, dir)
	if err != nil {
		return err
	}
	b := &bench{program: program, dir: dir, report: report.New("holdings")}
	b.report.SetQuick(f.Quick)
	if err = b.imports(ctx, f.sizes); err == nil && f.rows > 0 {
		err = b.plan(ctx, f.rows, f.xml)
	}
	return errors.Join(err, b.report.Print(os.Stdout, f.JSON)) // a run that is interrupted still prints what it has measured
}

type bench struct {
	program, dir string
	report       *report.Report
}

func (b *bench) imports(ctx context.Context, sizes []int) error {
	var first []figure
	for i, size := range sizes {
		source, err := synthetic.WriteHoldings(b.dir, size, true, 1)
		if err != nil {
			return err
		}
		figures, err := b.measure(ctx, source, (*centre).importAll)
		if err != nil {
			return fmt.Errorf("import %d items: %w", size, err)
		}
		peer, name := first, fmt.Sprintf("%d items", sizes[0])
		if i == 0 {
			if peer, err = b.measure(ctx, source, (*centre).submit); err != nil {
				return fmt.Errorf("submit %d items: %w", size, err)
			}
			first, name = figures, "dengbei submit"
		}
		for j, x := range figures {
			b.report.Add(report.Row{
				Name: fmt.Sprintf("%d items: %s", size, x.name), Unit: x.unit, Ours: x.value,
				Peer: peer[j].value, PeerName: name, Ratio: peer[j].value / x.value,
			})
		}
	}
	return nil
}

func (b *bench) plan(ctx context.Context, rows int, inXML bool) error {
	source, err := synthetic.WriteHoldings(b.dir, rows, false, 1)
	if err == nil && inXML {
		err = convertToXML(&source)
	}
	if err != nil {
		return err
	}
	return b.withCentre(ctx, source, func(c *centre) error {
		figures, err := c.measurePlan(ctx)
		for _, x := range figures {
			b.report.Add(report.Row{Name: fmt.Sprintf("%d rows: %s", rows, x.name), Unit: x.unit, Ours: x.value})
		}
		return err
	})
}
