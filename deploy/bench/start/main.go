// Command start measures how soon a holder of many files answers after a start, and what comparing its disk with the registry costs.
//
//	go run ./deploy/bench/start [--quick] [--json] [--files N] [--rounds N] [--seconds N] [--against PROGRAM] [--dengbei PROGRAM] [--dir DIRECTORY]
//
// An owner, a holder and two voters run as real processes. The files are tiny packs, which the owner registers and the holder fetches and
// signs receipts for. The holder is then killed and started again in each round, with its files in the system's cache.
//
// With --against, that earlier release founds the network and runs the other nodes, and both builds take turns on the holder's data
// directory. CPU time and memory are read equally long after each start, so that their difference shows the added background work.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"time"

	"dengbei/deploy/bench/process"
	"dengbei/deploy/bench/report"
	"dengbei/deploy/e2e/network"
	"dengbei/deploy/internal/startup"
)

type flags struct {
	report.Flags
	files, rounds, seconds int
	dengbei, against, dir  string
}

func main() {
	var f flags
	f.Register(flag.CommandLine)
	flag.IntVar(&f.files, "files", 0, "how many `files` the holder has at least; by default 100000, with --quick 1000")
	flag.IntVar(&f.rounds, "rounds", 0, "how many `starts` of each build are measured; by default 15, with --quick 3")
	flag.IntVar(&f.seconds, "seconds", 0, "how many `seconds` after a start CPU time and memory are read; by default 10, with --quick 2")
	flag.StringVar(&f.against, "against", "", "an earlier release's `program` to compare with")
	flag.StringVar(&f.dengbei, "dengbei", "", "the `program`; by default it is built")
	flag.StringVar(&f.dir, "dir", "", "`directory` for the data; by default a temporary one")
	process.Main("start", startup.InTempDir(&f, &f.dir, run), nil)
}

func run(ctx context.Context, f *flags, dir string) (err error) {
	startup.Default(&f.files, f.Quick, 100_000, 1000)
	startup.Default(&f.rounds, f.Quick, 15, 3)
	startup.Default(&f.seconds, f.Quick, 10, 2)
	if min(f.files, f.rounds, f.seconds) < 1 {
		return errors.New("--files, --rounds and --seconds: want 1 at least")
	}

	if f.dengbei, err = process.Dengbei(ctx, f.dengbei, dir); err != nil {
		return err
	}
	data, err := os.MkdirTemp(dir, "network-")
	if err != nil {
		return err
	}

	// Neither the owner nor the holder votes, so no start waits for an election.
	n, err := network.Open(ctx, network.Programs{Dengbei: cmp.Or(f.against, f.dengbei)}, []network.Spec{
		{Code: "330000", Name: "浙江省", Timing: "wan", Voter: true, Bare: true},
		{Code: "330300", Name: "温州市", Timing: "wan", Voter: true, Bare: true},
		{Code: "330100", Name: "杭州市", Timing: "wan", Holders: []string{"330200"}},
		{Code: "330200", Name: "宁波市", Timing: "wan", Bare: true},
	}, data)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, n.Stop()) }()
	owner, holder := n.Centres[2], n.Centres[3]

	if err := fill(ctx, owner, f.files); err != nil {
		return fmt.Errorf("fill the owner's repositories: %w", err)
	}
	held, err := awaitReceipts(ctx, holder, f.files)
	if err != nil {
		return fmt.Errorf("wait for the holder's receipts: %w", err)
	}

	r := report.New("start")
	r.SetQuick(f.Quick)
	r.Note("%d receipted files, medians of %d starts, CPU and memory after %d s", held, f.rounds, f.seconds)
	if err := measure(ctx, f, holder, r); err != nil {
		return err
	}
	return r.Print(os.Stdout, f.JSON)
}

// poll calls done until it reports true or fails, for at most ten minutes.
func poll(ctx context.Context, every time.Duration, done func() (bool, error)) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Minute)
	defer cancel()

	for {
		if ok, err := done(); ok || err != nil {
			return err
		}
		if err := sleep(ctx, every); err != nil {
			return err
		}
	}
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}
