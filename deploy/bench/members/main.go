// Command members measures a network of a hundred centres on this machine, each a process of its own: what it takes to enrol the last
// one, how long the network is without a leader when the leader is killed, how long a batch takes to commit, and what leader and members need.
//
//	go run ./deploy/bench/members [--quick] [--json] [--members N] [--voters N] [--kills N] [--seconds N] [--timing wan|lan] [--dir DIRECTORY]
//		[--mbit N] [--off N] [--batches N] [--records N] [--every DURATION] [--settle DURATION]
//
// With --mbit the leader is behind a line of that rate, and its traffic and one member's are counted. That needs root and iproute2.
//
// The centres are divisions of Zhejiang; the voters lie in the province and its cities. A killed leader is missed until another centre
// answers a linearizable read. A node takes some 100 MiB of memory, beside the program that all share.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"time"

	"dengbei/deploy/bench/process"
	"dengbei/deploy/bench/report"
	"dengbei/deploy/e2e/network"
	"dengbei/deploy/internal/netns"
	"dengbei/deploy/internal/startup"
	"dengbei/node/nodepb"
	"dengbei/registry"
)

type flags struct {
	report.Flags
	members int
	voters  int
	kills   int
	seconds int
	mbit    int
	off     int
	batches int
	records int
	every   time.Duration
	settle  time.Duration
	timing  string
	dir     string
}

func main() {
	var f flags
	f.Register(flag.CommandLine)
	flag.IntVar(&f.members, "members", 0, "how many `members`; by default 100, with --quick 8")
	flag.IntVar(&f.voters, "voters", 5, "how many of them vote")
	flag.IntVar(&f.kills, "kills", 3, "how often the leader is killed")
	flag.IntVar(&f.seconds, "seconds", 0, "how many `seconds` the idle leader is watched; by default 120, with --quick 3")
	flag.IntVar(&f.mbit, "mbit", 0, "`rate` of the leader's line in Mbit/s; 0: all are on loopback")
	flag.IntVar(&f.off, "off", 0, "how many members without a vote are switched off")
	flag.IntVar(&f.batches, "batches", 0, "how many batches of 64 submissions are registered; by default 160, with --quick 2")
	flag.IntVar(&f.records, "records", 1, "records in a submission")
	flag.DurationVar(&f.every, "every", 3*time.Second, "`time` from one batch to the next; 0: no pause")
	flag.DurationVar(&f.settle, "settle", 0, "`time` for the nodes' first jobs, which are no idle work; by default 150s, with --quick 1s")
	flag.StringVar(&f.timing, "timing", "wan", "`timing` of the nodes, wan or lan")
	flag.StringVar(&f.dir, "dir", "", "`directory` for the nodes' data; by default a temporary one")
	process.Main("members", startup.InTempDir(&f, &f.dir, run), nil)
}

func run(ctx context.Context, f *flags, dir string) (err error) {
	startup.Default(&f.members, f.Quick, 100, 8)
	startup.Default(&f.seconds, f.Quick, 120, 3)
	startup.Default(&f.batches, f.Quick, 160, 2)
	startup.Default(&f.settle, f.Quick, 150*time.Second, time.Second)
	if f.off < 0 || f.off >= f.members-f.voters || f.batches < 1 {
		return fmt.Errorf("%d members off and %d batches: want a member without a vote that runs, and a batch", f.off, f.batches)
	}
	specs, err := centres(f.members, f.voters, f.timing)
	if err != nil {
		return err
	}
	programs, err := network.Build(ctx, dir)
	if err != nil {
		return err
	}
	var lines hosts
	if f.mbit > 0 {
		if !netns.Inside() {
			return isolate(ctx, programs, dir)
		}
		if lines, err = addHosts(specs, programs, dir); err != nil {
			return err
		}
	}
	data, err := os.MkdirTemp(dir, "network-")
	if err != nil {
		return err
	}
	r := report.New("members")
	r.SetQuick(f.Quick)
	r.Note("%d members, %d of them voters, %d off, timing %s", f.members, f.voters, f.off, f.timing)

	last := len(specs) - 1
	began := time.Now()
	n, err := network.Open(ctx, programs, specs[:last], data)
	if err != nil {
		return err
	}
	defer func() {
		if serr := n.Stop(); err == nil {
			err = serr
		}
	}()
	r.Add(report.Row{Name: "all but the last: enrolled and started", Ours: time.Since(began).Seconds(), Unit: "s"})
	began = time.Now()
	if _, err := n.Join(ctx, specs[last]); err != nil {
		return err
	}
	r.Add(report.Row{Name: "the last one: from its invitation until it knows all", Ours: time.Since(began).Seconds(), Unit: "s"})

	if err := operate(ctx, r, n, f, lines); err != nil {
		return err
	}
	var gaps []float64
	for range f.kills {
		gap, err := failover(ctx, n)
		if err != nil {
			return err
		}
		gaps = append(gaps, gap.Seconds())
	}
	if slices.Sort(gaps); len(gaps) > 0 {
		r.Add(report.Row{Name: "leader killed: median time until another answers", Ours: gaps[len(gaps)/2], Unit: "s"})
		r.Add(report.Row{Name: "leader killed: longest time until another answers", Ours: gaps[len(gaps)-1], Unit: "s"})
	}
	return r.Print(os.Stdout, f.JSON)
}

// operate switches members off, limits the leader's line, and measures the network idle and busy.
func operate(ctx context.Context, r *report.Report, n *network.Network, f *flags, lines hosts) error {
	for _, c := range n.Centres[f.voters:][:f.off] {
		if err := c.End(); err != nil {
			return err
		}
	}
	if f.mbit > 0 {
		r.Note("the leader is behind %d Mbit/s", f.mbit)
		founder := n.Centres[0]
		if c, _ := leader(ctx, n); c != founder { // the start of so many may have caused an election
			if _, err := founder.Operator.Network.TransferLeadership(ctx, &nodepb.TransferLeadershipRequest{Code: founder.Code}); err != nil {
				return err
			}
		}
		if err := lines[0].Limit(hostNames[0], f.mbit); err != nil {
			return err
		}
	}
	if err := favourVoters(n); err != nil {
		return err
	}
	time.Sleep(f.settle)
	before, err := n.Elections()
	if err != nil {
		return err
	}
	if err := lines.traffic(r, "idle", func() error { return idle(ctx, r, n, time.Duration(f.seconds)*time.Second) }); err != nil {
		return err
	}
	if err := lines.traffic(r, "busy", func() error { return busy(ctx, r, n, f) }); err != nil {
		return errors.Join(err, r.Print(os.Stderr, false))
	}
	after, err := n.Elections()
	r.Add(report.Row{Name: "elections while idle or busy", Ours: float64(after - before), Unit: "elections"})
	return err
}

// favourVoters gives the members without a vote the lowest priority. Real ones take no processor from a voter.
func favourVoters(n *network.Network) error {
	for _, c := range n.Centres {
		if c.Voter || !c.Running() {
			continue
		}
		threads, err := os.ReadDir(fmt.Sprintf("/proc/%d/task", c.PID())) // each has its own priority, which later ones inherit
		if err != nil {
			return err
		}

		args := []string{"--priority", "19", "--pid"}
		for _, thread := range threads {
			args = append(args, thread.Name())
		}
		if out, err := exec.Command("renice", args...).CombinedOutput(); err != nil {
			return fmt.Errorf("renice %s: %w: %s", c.Code, err, out)
		}
	}
	return nil
}

// centres takes members divisions, those of a higher level first.
func centres(members, voters int, timing string) ([]network.Spec, error) {
	var all []registry.Division
	for _, d := range registry.Divisions() {
		if d.InUse() {
			all = append(all, d)
		}
	}
	if members > len(all) || voters > members-1 || voters < 3 {
		return nil, fmt.Errorf("%d members and %d voters: want at most %d, at least 3 voters, and one that does not vote", members, voters, len(all))
	}
	slices.SortStableFunc(all, func(a, b registry.Division) int { return int(a.Level) - int(b.Level) })
	specs := make([]network.Spec, members)
	for i, d := range all[:members] {
		specs[i] = network.Spec{Code: d.Code, Name: d.FullName(), Voter: i < voters, Timing: timing, Bare: true}
	}
	return specs, nil
}

// leader returns the centre that leads.
func leader(ctx context.Context, n *network.Network) (*network.Centre, error) {
	for _, c := range n.Centres {
		if !c.Running() {
			continue
		}
		s, err := c.Status(ctx)
		if err != nil {
			return nil, err
		}
		if code, _, err := registry.ParseServerID(s.GetLeader()); err == nil {
			return n.Centre(code), nil
		}
	}
	return nil, fmt.Errorf("no centre knows a leader")
}

func idle(ctx context.Context, r *report.Report, n *network.Network, length time.Duration) error {
	c, err := leader(ctx, n)
	if err != nil {
		return err
	}
	var members []int
	for _, other := range n.Centres {
		if other != c && other.Running() {
			members = append(members, other.PID())
		}
	}
	measure := func() (own, others time.Duration, traffic int64, err error) {
		if own, err = process.CPU(c.PID()); err != nil {
			return own, others, traffic, err
		}
		if others, err = process.CPU(members...); err != nil {
			return own, others, traffic, err
		}
		traffic, err = process.Traffic(c.PID())
		return own, others, traffic, err
	}
	own, others, traffic, err := measure()
	if err != nil {
		return err
	}
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(length):
	}
	ownAfter, othersAfter, trafficAfter, err := measure()
	if err != nil {
		return err
	}
	memory, _, err := process.MemoryOf(c.PID())
	if err != nil {
		return err
	}
	s := length.Seconds()
	r.Add(report.Row{Name: "idle leader: processor", Ours: 100 * (ownAfter - own).Seconds() / s, Unit: "% of one"})
	r.Add(report.Row{Name: "idle leader: read and written", Ours: float64(trafficAfter-traffic) / 1024 / s, Unit: "KiB/s"})
	r.Add(report.Row{Name: "idle leader: resident memory", Ours: process.MiB(memory), Unit: "MiB"})
	r.Add(report.Row{Name: "idle member: processor", Ours: 100 * (othersAfter - others).Seconds() / s / float64(len(members)), Unit: "% of one"})
	return addMemory(r, "idle member", n.Centres[len(n.Centres)-1])
}

// failover kills the leader and returns how long no other voter answers a linearizable read. The killed one is started again.
func failover(ctx context.Context, n *network.Network) (time.Duration, error) {
	c, err := leader(ctx, n)
	if err != nil {
		return 0, err
	}
	asked := n.Centres[slices.IndexFunc(n.Centres, func(o *network.Centre) bool { return o != c && o.Voter })]
	began := time.Now()
	if err := c.End(); err != nil {
		return 0, err
	}
	for {
		try, cancel := context.WithTimeout(ctx, time.Second)
		_, err := asked.Operator.Network.Members(try, &nodepb.MembersRequest{Level: nodepb.ReadLevel_LINEARIZABLE})
		cancel()
		if err == nil {
			break
		}
		if time.Since(began) > time.Minute || ctx.Err() != nil {
			return 0, fmt.Errorf("no leader a minute after %s was killed: %w", c.Code, err)
		}
		time.Sleep(5 * time.Millisecond)
	}
	gap := time.Since(began)
	return gap, c.Again(ctx)
}
