package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"dengbei/deploy/bench/process"
	"dengbei/deploy/bench/report"
	"dengbei/deploy/e2e/network"
	"dengbei/node/nodepb"
)

// build is a program, and its figures with one value for each start.
type build struct {
	program          string
	awaitsComparison bool // release 0.5 makes none

	local, linearizable, compared []float64 // seconds since the start
	cpuAtAnswer, cpu              []float64 // seconds
	peakMiB                       []float64
}

// measure restarts the holder with each build in turn.
func measure(ctx context.Context, f *flags, holder *network.Centre, r *report.Report) error {
	ours, theirs := &build{program: f.dengbei, awaitsComparison: true}, &build{program: f.against}
	turns := []*build{ours}
	if f.against != "" {
		turns = append(turns, theirs)
	}

	for range f.rounds {
		for _, b := range turns {
			if err := b.restart(ctx, holder, time.Duration(f.seconds)*time.Second); err != nil {
				return fmt.Errorf("restart with %s: %w", b.program, err)
			}
		}
		slices.Reverse(turns) // so that each follows both builds
	}

	addRow(r, "until a local read answers", "s", ours.local, theirs.local)
	addRow(r, "until a linearizable read answers", "s", ours.linearizable, theirs.linearizable)
	addRow(r, "until the disk is compared", "s", ours.compared, nil)
	addRow(r, "CPU until the first answer", "s", ours.cpuAtAnswer, theirs.cpuAtAnswer)
	addRow(r, "CPU with background work", "s", ours.cpu, theirs.cpu)
	addRow(r, "peak memory", "MiB", ours.peakMiB, theirs.peakMiB)
	r.Note("the slowest comparison ended %.2f s after its start", slices.Max(ours.compared))
	return nil
}

// restart adds the figures of one start. A comparison that outlasts the window extends it.
func (b *build) restart(ctx context.Context, holder *network.Centre, window time.Duration) error {
	if err := holder.End(); err != nil {
		return err
	}
	holder.Program = b.program
	began := time.Now()
	if err := holder.Serve(ctx); err != nil {
		return err
	}

	if err := awaitRead(ctx, holder, nodepb.ReadLevel_LOCAL); err != nil {
		return err
	}
	b.local = append(b.local, time.Since(began).Seconds())
	cpu, err := process.CPU(holder.PID())
	if err != nil {
		return err
	}
	b.cpuAtAnswer = append(b.cpuAtAnswer, cpu.Seconds())

	if err := awaitRead(ctx, holder, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return err
	}
	b.linearizable = append(b.linearizable, time.Since(began).Seconds())

	if b.awaitsComparison {
		ended, err := awaitComparison(ctx, holder)
		if err != nil {
			return err
		}
		b.compared = append(b.compared, ended.Sub(began).Seconds())
	}

	errSleep := sleep(ctx, window-time.Since(began))
	cpu, errCPU := process.CPU(holder.PID())
	_, peak, errMemory := process.MemoryOf(holder.PID())
	b.cpu, b.peakMiB = append(b.cpu, cpu.Seconds()), append(b.peakMiB, process.MiB(peak))
	return errors.Join(errSleep, errCPU, errMemory)
}

// awaitRead asks for the registry's members until the node answers. It may refuse while it knows no leader.
func awaitRead(ctx context.Context, c *network.Centre, level nodepb.ReadLevel) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()

	var refusal error
	err := poll(ctx, 10*time.Millisecond, func() (bool, error) {
		_, refusal = c.Operator.Network.Members(ctx, &nodepb.MembersRequest{Level: level})
		return refusal == nil, nil
	})
	return errors.Join(err, refusal)
}

// awaitComparison returns when the job first succeeded, which it does only if no file is missing.
func awaitComparison(ctx context.Context, c *network.Centre) (ended time.Time, _ error) {
	err := poll(ctx, 500*time.Millisecond, func() (bool, error) {
		job, err := c.Job(ctx, "compare-disks")
		ended = time.UnixMilli(job.GetLastSuccessMillis())
		return job.GetLastSuccessMillis() > 0, err
	})
	return ended, err
}

// addRow reports medians. The ratio is taken within each round, whose two starts meet much the same load on the machine.
func addRow(r *report.Report, name, unit string, ours, theirs []float64) {
	row := report.Row{Name: name, Unit: unit, Ours: quartile(ours, 2)}
	if len(theirs) > 0 {
		ratios := make([]float64, len(ours))
		for i := range ratios {
			ratios[i] = theirs[i] / ours[i]
		}

		row.Peer, row.PeerName, row.Ratio = quartile(theirs, 2), "other build", quartile(ratios, 2)
		r.Note("%s: the ratio's quartiles are %.2f and %.2f", name, quartile(ratios, 1), quartile(ratios, 3))
	}
	r.Add(row)
}

func quartile(all []float64, nth int) float64 {
	return slices.Sorted(slices.Values(all))[nth*len(all)/4]
}
