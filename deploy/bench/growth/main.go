// Command growth measures whether one more submission, and a restart, cost more as a centre's archive grows.
//
//	go run ./deploy/bench/growth [--quick] [--json] [--sizes 1000,10000,100000] [--together N] [--times N] [--sets] [--others N]
//		[--dengbei PROGRAM] [--dir DIRECTORY]
//
// An owner, a holder and two voters run as real processes, so that neither of the first two ever leads. All earlier submissions are real
// too: each is one record with one small file, which a unit submits and the owner inspects, accepts by its policy, backs up, registers and
// certifies. They are sent in groups, and a group waits for the one before the last to be registered, so that they fill many snapshots.
//
// At each size, once the nodes are idle, single submissions are sent at a fixed pace, each until it has its certificate and its copy. The
// figures are CPU time and bytes read (from files and sockets, cached or not) of each node, divided by their number. Then each node is
// killed and started again. Each row's ratio is its figure at the first size divided by that at this size.
//
// With --sets the owner then writes an encrypted and a readable offline set of all records.
//
// With --others the sizes are only filled. At the last, the owner's own work is timed: an offline set, its page, a whole drill, a start and
// a recovery. Then a county of another city registers N records without files, and the same work is timed again.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"dengbei/deploy/bench/process"
	"dengbei/deploy/bench/report"
	"dengbei/deploy/e2e/network"
	"dengbei/deploy/internal/startup"
)

type flags struct {
	report.Flags
	sizes               []int
	together, times     int
	restarts, others    int
	sets                bool
	dengbei, dir, given string
}

func main() {
	var f flags
	f.Register(flag.CommandLine)
	flag.StringVar(&f.given, "sizes", "", "`numbers` of earlier submissions, ascending; by default 1000,10000,100000, with --quick 20,200")
	flag.IntVar(&f.together, "together", 16, "how many `submissions` are sent at once while the archive is filled")
	flag.IntVar(&f.times, "times", 0, "how many `submissions` are measured at each size; by default 30, with --quick 3")
	flag.BoolVar(&f.sets, "sets", false, "write offline sets at the last size")
	flag.IntVar(&f.others, "others", 0, "time the owner's work at the last size without and with so many `records` of another centre")
	flag.StringVar(&f.dengbei, "dengbei", "", "the `program`; by default it is built")
	flag.StringVar(&f.dir, "dir", "", "`directory` for the data; by default a temporary one")
	process.Main("growth", startup.InTempDir(&f, &f.dir, run), nil)
}

func (f *flags) complete() error {
	sizes, times := "1000,10000,100000", 30
	if f.restarts = 3; f.Quick {
		sizes, times, f.restarts = "20,200", 3, 1
	}
	if f.times = cmp.Or(f.times, times); f.times < 1 || f.together < 1 {
		return errors.New("--times and --together: want 1 at least")
	}
	last := 0
	for word := range strings.SplitSeq(cmp.Or(f.given, sizes), ",") {
		n, err := strconv.Atoi(strings.TrimSpace(word))
		if err != nil || n <= last {
			return fmt.Errorf("--sizes %q: want ascending numbers above 0, with commas between them", f.given)
		}
		f.sizes, last = append(f.sizes, n), n
	}
	return nil
}

func run(ctx context.Context, f *flags, dir string) (err error) {
	if err := f.complete(); err != nil {
		return err
	}
	data, err := os.MkdirTemp(dir, "network-")
	if err != nil {
		return err
	}
	program, err := process.Dengbei(ctx, f.dengbei, dir)
	if err != nil {
		return err
	}
	media := filepath.Join(dir, "media")
	n, err := network.Open(ctx, network.Programs{Dengbei: program}, []network.Spec{
		{Code: "330000", Name: "浙江省", Timing: "wan", Voter: true, Bare: true},
		{Code: "330300", Name: "温州市", Timing: "wan", Voter: true, Bare: true},
		{Code: "330100", Name: "杭州市", Timing: "wan", Holders: []string{"330200"}, More: fmt.Sprintf("carriers: {folders: [%q]}\n", media)},
		{Code: "330200", Name: "宁波市", Timing: "wan", Bare: true},
	}, data)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, n.Stop()) }()
	a := &archive{owner: n.Centres[2], holder: n.Centres[3]}
	r := report.New("growth")
	r.SetQuick(f.Quick)
	if f.others <= 0 {
		err = a.grow(ctx, f, r)
	} else if err = a.fill(ctx, f.sizes[len(f.sizes)-1], f.together); err == nil {
		err = a.besideOthers(ctx, n, f, media, r)
	}
	for _, kind := range []string{"encrypted", "readable"} {
		if f.sets && err == nil {
			err = a.writeSet(ctx, n, kind, media, r)
		}
	}
	return errors.Join(err, r.Print(os.Stdout, f.JSON)) // a run that is interrupted still prints the sizes that it has reached
}

// grow fills the archive up to each size and measures it there.
func (a *archive) grow(ctx context.Context, f *flags, r *report.Report) error {
	first := map[string]float64{}
	for _, size := range f.sizes {
		if err := a.fill(ctx, size, f.together); err != nil {
			return fmt.Errorf("fill up to %d: %w", size, err)
		}
		snapshots, repositories := a.stored()
		r.Note("size %d: %d submissions in %d snapshots of %d repositories", size, a.submitted, snapshots, repositories)
		figures, err := a.measure(ctx, f.times, f.restarts)
		if err != nil {
			return fmt.Errorf("measure at %d: %w", size, err)
		}
		for _, x := range figures {
			row := report.Row{Name: fmt.Sprintf("%d earlier: %s", size, x.name), Unit: x.unit, Ours: x.value}
			if before, ok := first[x.name]; ok {
				row.Peer, row.PeerName, row.Ratio = before, fmt.Sprintf("%d earlier", f.sizes[0]), before/x.value
			} else {
				first[x.name] = x.value
			}
			r.Add(row)
		}
	}
	return nil
}
