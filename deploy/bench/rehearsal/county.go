package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"dengbei/deploy/bench/process"
	"dengbei/deploy/e2e/network"
)

const (
	itemsPerRecord     = 1000
	itemsPerRepository = 25_000
	stageLimit         = 6 * time.Hour
)

// county is the owner of a source, in a network with its two holders.
type county struct {
	*network.Centre
	network *network.Network
	holders []*network.Centre
	result  *result
	mbit    int

	shares    []string   // files
	recovered chan error // the end of the recovery, which spans two stages
}

// cost is what one stage has needed.
type cost struct {
	wall, cpu             time.Duration // the latter of all nodes
	ownerPeak, holderPeak int64         // bytes
}

// rehearse runs all stages in a new network, and adds their costs to x.
func rehearse(ctx context.Context, program, parent string, mbit int, x *result) (err error) {
	dir, err := os.MkdirTemp(parent, "network-")
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	repositoryBytes := x.source.sizeBytes / int64(x.source.items) * itemsPerRepository
	n, err := network.Open(ctx, network.Programs{Dengbei: program}, []network.Spec{
		{Code: "330100", Name: "杭州市", Timing: "wan", Voter: true, Bare: true, Longitude: 120.209, Latitude: 30.246},
		{Code: "330282", Name: "慈溪市", Timing: "wan", Voter: true, Bare: true, Longitude: 121.266, Latitude: 30.170},
		{
			Code: "330102", Name: "上城区", Timing: "wan", Longitude: 120.170, Latitude: 30.250, Holders: []string{"330100", "330282"}, Cuttable: true,
			More: fmt.Sprintf("import: {folders: [%q]}\nrepository_bytes: %d\n", x.source.folder, repositoryBytes),
		},
	}, dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, n.Stop(), os.RemoveAll(dir)) }()

	c := &county{Centre: n.Centres[2], network: n, holders: n.Centres[:2], result: x, mbit: mbit}
	for _, s := range stages {
		needed, err := c.measure(ctx, s)
		if err != nil {
			return fmt.Errorf("%d items: %s: %w", x.source.items, s.name, err)
		}
		x.costs[s.name] = append(x.costs[s.name], needed)
		fmt.Fprintf(os.Stderr, "%d items: %s: %.1f s, %.1f s of CPU, %d MB\n", x.source.items, s.name, needed.wall.Seconds(), needed.cpu.Seconds(),
			max(needed.ownerPeak, needed.holderPeak)/1e6)
	}
	return nil
}

func (c *county) measure(ctx context.Context, s stage) (needed cost, err error) {
	if s.prepare != nil {
		if err := s.prepare(c, ctx); err != nil {
			return needed, err
		}
	}
	unix.Sync() // else a node's first syncfs would wait for the stage before

	before := map[int]time.Duration{} // by process; a recovered node is a new one
	for _, node := range c.network.Centres {
		if before[node.PID()], err = process.CPU(node.PID()); err != nil {
			return needed, err
		}
		if err := process.ResetPeak(node.PID()); err != nil {
			return needed, err
		}
	}

	began := time.Now()
	if err := s.run(c, ctx); err != nil {
		return needed, err
	}
	needed.wall = time.Since(began)

	for _, node := range c.network.Centres {
		cpu, errCPU := process.CPU(node.PID())
		_, peak, errMemory := process.MemoryOf(node.PID())
		if err := errors.Join(errCPU, errMemory); err != nil {
			return needed, err
		}
		needed.cpu += cpu - before[node.PID()]
		if node == c.Centre {
			needed.ownerPeak = peak
		} else {
			needed.holderPeak = max(needed.holderPeak, peak)
		}
	}
	return needed, nil
}

// command runs dengbei at the county.
func (c *county) command(ctx context.Context, into any, args ...string) error {
	return c.network.CLI(ctx, into, append(args, "--config", c.File)...)
}

// await calls check until it reports true or fails.
func await(ctx context.Context, check func() (bool, error)) error {
	ctx, cancel := context.WithTimeout(ctx, stageLimit)
	defer cancel()
	tick := time.NewTicker(250 * time.Millisecond)
	defer tick.Stop()

	for ctx.Err() == nil {
		if done, err := check(); done || err != nil {
			return err
		}
		<-tick.C
	}
	return ctx.Err()
}
