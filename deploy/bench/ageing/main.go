// Ageing applies decades of a network's daily commands to one registry, and measures how it grows.
//
// Records and repositories come at an even rate. A quiet year follows, without new ones. A second registry then gets the same repositories
// and a quiet month as release 0.3 registers it, with an event for each check.
//
// Every command passes Apply, with real signatures. Sealed fields and time-stamp tokens are random bytes of their usual lengths.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"dengbei/deploy/bench/process"
	"dengbei/deploy/bench/report"
	"dengbei/deploy/internal/startup"
	"dengbei/registry"
	"dengbei/registry/life"
)

const (
	month, year = 30, 365 // days
	formerLevel = 5       // of release 0.3
	megabyte    = 1e6
)

type flags struct {
	report.Flags
	centres, years, records, repositories, heads int
	dir                                          string
}

func main() {
	var f flags
	f.Register(flag.CommandLine)
	flag.IntVar(&f.centres, "centres", 0, "how many `centres`; by default 100, with --quick 3")
	flag.IntVar(&f.years, "years", 0, "how many `years`, at least 2; by default 30, with --quick 3")
	flag.IntVar(&f.records, "records", 0, "`records` at the end; by default 20,000, with --quick 300")
	flag.IntVar(&f.repositories, "repositories", 0, "`repositories` at the end; by default 1,000, with --quick 15")
	flag.IntVar(&f.heads, "heads", 1, "`heads` of its audit log that a centre registers in a day; more add only to the Raft log")
	flag.StringVar(&f.dir, "dir", "", "`directory` for the data; by default a temporary one")
	process.Main("ageing", startup.InTempDir(&f, &f.dir, run), nil)
}

func run(ctx context.Context, f *flags, dir string) error {
	startup.Default(&f.centres, f.Quick, 100, 3)
	startup.Default(&f.years, f.Quick, 30, 3)
	startup.Default(&f.records, f.Quick, 20_000, 300)
	startup.Default(&f.repositories, f.Quick, 1000, 15)
	if f.centres < 3 || f.centres > 100 || f.years < 2 || f.repositories < f.centres || f.records < f.repositories || f.heads < 1 {
		return errors.New("want 3 to 100 centres, 2 years, a head a day, a repository for each centre and a record for each repository")
	}
	r := report.New("ageing")
	r.SetQuick(f.Quick)
	r.Note("%d centres; after %d years %d records in %d repositories, with two copies each", f.centres, f.years, f.records, f.repositories)
	if err := measure(ctx, f, dir, r.Add); err != nil {
		return err
	}
	_, peak, err := process.Memory()
	if err != nil {
		return err
	}
	r.Add(report.Row{Name: "peak memory", Ours: process.MiB(peak), Unit: "MiB"})
	return r.Print(os.Stdout, f.JSON)
}

func measure(ctx context.Context, f *flags, dir string, add func(report.Row)) error {
	row := func(name string, value float64, unit string) { add(report.Row{Name: name, Ours: value, Unit: unit}) }
	if err := withNetwork(filepath.Join(dir, "former"), f, formerLevel, func(n *network) error { return measureFormer(ctx, n, row) }); err != nil {
		return err
	}
	return withNetwork(filepath.Join(dir, "aged"), f, registry.BuildLevel, func(n *network) error { return measureAgeing(ctx, n, row) })
}

type addRow func(name string, value float64, unit string)

func measureAgeing(ctx context.Context, n *network, row addRow) error {
	row("state at the founding", n.size().compacted/megabyte, "MB")
	var aged size
	for y := 1; y <= n.f.years; y++ {
		if err := n.live(ctx, year); err != nil {
			return err
		}
		if y == 1 || y == 10 || y == n.f.years {
			aged = n.size()
			row(fmt.Sprint("state after year ", y), aged.compacted/megabyte, "MB")
			row(fmt.Sprint("files of the state after year ", y), aged.files/megabyte, "MB")
		}
	}
	if err := n.live(ctx, year); err != nil {
		return err
	}
	quiet := n.size()
	row("state after a quiet year", quiet.compacted/megabyte, "MB")
	row("quiet year: state", (quiet.compacted-aged.compacted)/megabyte, "MB")
	row("quiet year: Raft log", (quiet.log-aged.log)/megabyte, "MB")
	began := time.Now()
	if err := checkHistory(n); err != nil {
		return err
	}
	row("whole history of the first record", 1000*time.Since(began).Seconds(), "ms")
	return nil
}

// measureFormer registers one record for each repository at once, which gives their size alone, and then a quiet month.
func measureFormer(ctx context.Context, n *network, row addRow) error {
	empty := n.size()
	for i := range n.f.repositories {
		n.addRepository(n.centres[i%len(n.centres)])
	}
	opened := n.size()
	for _, c := range n.centres {
		for _, r := range c.repositories {
			n.register(c, r)
		}
	}
	n.stamp()
	filled := n.size()
	row("a repository", (opened.compacted-empty.compacted)/float64(n.f.repositories), "bytes")
	row("a record that is submitted alone", (filled.compacted-opened.compacted)/float64(n.f.repositories), "bytes")
	row("a record that is submitted alone: Raft log", (filled.log-opened.log)/float64(n.f.repositories), "bytes")
	n.records = n.f.records // no more come, and as many are re-inspected as in the aged network
	if err := n.live(ctx, month); err != nil {
		return err
	}
	quiet := n.size()
	row("quiet year of release 0.3, from 30 days: state", (quiet.compacted-filled.compacted)*year/month/megabyte, "MB")
	row("quiet year of release 0.3, from 30 days: Raft log", (quiet.log-filled.log)*year/month/megabyte, "MB")
	return nil
}

// checkHistory wants the restore, the failed check and every audit in what an evidence bundle is made from.
func checkHistory(n *network) error {
	rec, err := n.state.RecordBySeq(n.first())
	if err != nil {
		return err
	}
	lines, _, err := n.state.History(rec, registry.HistoryQuery{})
	if err != nil {
		return err
	}
	got := map[life.Event]int{}
	for _, l := range lines {
		got[life.Event(l.Event.GetKind())] += int(max(l.Passes.Count, 1))
	}
	if got[life.Restored] != 1 || got[life.FixityFailed] != 1 || got[life.Audited] != n.day {
		return fmt.Errorf("the first record's history has %v; want a restore, a failed check and %d audits", got, n.day)
	}
	return nil
}
