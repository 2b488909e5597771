package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"dengbei/deploy/bench/process"
	"dengbei/deploy/e2e/network"
)

// centres is our path: an owner with one unit, and two holders. All three vote.
type centres struct {
	network *network.Network
	owner   *network.Centre
}

func startCentres(ctx context.Context, program, dir string, ocr bool) (*centres, error) {
	if err := os.Mkdir(dir, 0o700); err != nil {
		return nil, err
	}
	specs := network.Five()[:3]
	for i := range specs {
		specs[i].Timing = "wan"
	}
	for i := range 2 { // the third keeps its copies at these
		specs[i].Holders, specs[i].Bare = nil, true
	}
	if ocr {
		specs[2].More = "viewer: {tesseract: tesseract}\n"
	}
	n, err := network.Open(ctx, network.Programs{Dengbei: program}, specs, dir)
	if err != nil {
		return nil, err
	}
	return &centres{network: n, owner: n.Centres[2]}, nil
}

// result is what each role needed for one step. The wall time is the unit's.
type result struct {
	unit, owner usage
	holders     [2]usage
}

func (r *result) all() (sum usage) {
	for _, u := range []usage{r.unit, r.owner, r.holders[0], r.holders[1]} {
		sum.add(1, u)
	}
	return sum
}

// holder returns the holder that needed more.
func (r *result) holder(m metric) *usage {
	if m.of(&r.holders[1]) > m.of(&r.holders[0]) {
		return &r.holders[1]
	}
	return &r.holders[0]
}

// submit submits one folder after the other, and waits until each has its certificate and two off-site copies.
func (c *centres) submit(ctx context.Context, folders, flags []string) (numbers []string, r result, err error) {
	defer c.owner.AcceptScans(ctx)()
	r, err = c.observe(ctx, func(unit *usage) error {
		for _, folder := range folders {
			var out bytes.Buffer
			cmd := exec.CommandContext(ctx, c.network.Programs.Dengbei, slices.Concat([]string{"submit", folder, "--wait", "offsite=2", "--json",
				"--node", c.owner.Config.Peer.Listen, "--credential", c.network.Path("registrants", c.owner.Code)}, flags)...)
			cmd.Stdout = &out
			u, err := measure(cmd)
			if err != nil {
				return err
			}
			u.sent = u.written - u.toDisk - int64(out.Len()) // its connection has ended with it
			unit.add(1, u)
			var printed struct {
				Submissions []struct{ Submission struct{ Numbers []string } }
			}
			if err := json.Unmarshal(out.Bytes(), &printed); err != nil || len(printed.Submissions) != 1 {
				return errors.Join(err, fmt.Errorf("submit printed %q", out.Bytes()))
			}
			numbers = append(numbers, printed.Submissions[0].Submission.Numbers...)
		}
		return nil
	})
	return numbers, r, err
}

// restore restores records at the owner. The command fails unless every file has its certified digests.
func (c *centres) restore(ctx context.Context, numbers []string, target string) (result, error) {
	return c.observe(ctx, func(unit *usage) error {
		err := os.MkdirAll(target, 0o700)
		for i := 0; i < len(numbers) && err == nil; i++ {
			err = c.approved(ctx, unit, "restore", numbers[i], "--target", filepath.Join(target, numbers[i]))
		}
		return err
	})
}

// approved runs a command at the owner, and adds to sum what the attempt after the second officer's approval needed.
func (c *centres) approved(ctx context.Context, sum *usage, args ...string) error {
	var u usage
	args = append(args, "--config", c.owner.File)
	err := c.network.ByTwo(ctx, args, func() (err error) {
		u, err = measure(exec.CommandContext(ctx, c.network.Programs.Dengbei, args...))
		return err
	})
	sum.add(1, u)
	return err
}

// observe returns what the nodes needed from the start of do until they are idle again, so it includes work that nobody waits for.
func (c *centres) observe(ctx context.Context, do func(unit *usage) error) (r result, err error) {
	unix.Sync()
	nodes := []*usage{&r.holders[0], &r.holders[1], &r.owner}
	before := make([]counters, len(nodes))
	for i, centre := range c.network.Centres {
		if err := process.ResetPeak(centre.PID()); err != nil {
			return r, err
		}
		if before[i], err = countersOf(centre); err != nil {
			return r, err
		}
	}
	if err := do(&r.unit); err != nil {
		return r, err
	}
	if err := c.awaitIdle(ctx); err != nil {
		return r, err
	}
	for i, centre := range c.network.Centres {
		after, err := countersOf(centre)
		if err != nil {
			return r, err
		}
		after.add(-1, before[i].usage)
		for inode, sent := range after.connections {
			after.sent += sent - before[i].connections[inode]
		}
		*nodes[i] = after.usage
	}
	return r, nil
}

// awaitIdle returns when the owner uses less than a tenth of a processor, or after a minute.
func (c *centres) awaitIdle(ctx context.Context) error {
	const look = 300 * time.Millisecond
	last, err := process.CPU(c.owner.PID())
	for deadline := time.Now().Add(time.Minute); err == nil && time.Now().Before(deadline); {
		time.Sleep(look)
		var now time.Duration
		if now, err = process.CPU(c.owner.PID()); now-last < look/10 || ctx.Err() != nil {
			break
		}
		last = now
	}
	return errors.Join(err, ctx.Err())
}

// counters are what a node has needed since its start.
type counters struct {
	usage
	connections map[uint32]int64 // see sentBy; those between centres stay open
}

func countersOf(centre *network.Centre) (c counters, err error) {
	var errs [5]error
	pid, in := centre.PID(), centre.Config.Path
	c.usage, errs[0] = transferred(pid)
	c.cpu, errs[1] = process.CPU(pid)
	_, c.peak, errs[2] = process.MemoryOf(pid)
	c.stored, errs[3] = sizeOf(in("repositories"), in("held"), in("documents"))
	c.connections, errs[4] = sentBy(pid)
	return c, errors.Join(errs[:]...)
}
