package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"dengbei/deploy/bench/process"
	"dengbei/deploy/bench/report"
	"dengbei/node/nodepb"
	"dengbei/registry/certificatepdf"
	"dengbei/registry/item"
)

const (
	timedCorrections  = 21 // in each record, after one that is not timed
	timedCertificates = 9
)

// records compares the work on records of some sizes, each at a new centre. The ratios are against the first size.
func (b *bench) records(ctx context.Context, sizes []int) error {
	_, noFont := certificatepdf.FontPath(certificatepdf.FontDirs())
	if noFont != nil {
		b.report.Note("the certificate was not measured: %v", noFont)
	}

	var first []figure
	for i, size := range sizes {
		source, err := writeSource(b.dir, size, true)
		if err != nil {
			return err
		}

		var figures []figure
		err = b.withCentre(ctx, source, func(c *centre) (err error) {
			figures, err = c.measureRecord(ctx, noFont == nil)
			return err
		})
		if err != nil {
			return fmt.Errorf("record of %d items: %w", size, err)
		}

		if i == 0 {
			first = figures
		}
		for j, x := range figures {
			b.report.Add(report.Row{
				Name: fmt.Sprintf("record of %d items: %s", size, x.name), Unit: x.unit, Ours: x.value,
				Peer: first[j].value, PeerName: fmt.Sprintf("%d items", sizes[0]), Ratio: first[j].value / x.value,
			})
		}
	}
	return nil
}

func (c *centre) measureRecord(ctx context.Context, hasFont bool) (figures []figure, _ error) {
	number, err := c.archive(ctx)
	if err != nil {
		return nil, err
	}

	if hasFont {
		cpu, err := c.runCommand(ctx, timedCertificates, "certificate", "pdf", number, "-o", c.network.Path("certificate.pdf"))
		if err != nil {
			return nil, err
		}
		figures = append(figures, figure{"certificate PDF, CPU", "ms", cpu.Seconds() * 1000})
	}

	for _, kind := range []string{"encrypted", "readable"} {
		cpu, err := c.writeSet(ctx, kind)
		if err != nil {
			return nil, err
		}
		figures = append(figures, figure{kind + " set, CPU", "s", cpu.Seconds()})
	}

	corrections, err := c.measureCorrections(ctx, number)
	return append(figures, corrections...), err
}

// writeSet writes and reads back an offline set, which has the proof of each item.
func (c *centre) writeSet(ctx context.Context, kind string) (cpu time.Duration, _ error) {
	to := filepath.Join(c.media, kind)
	if err := os.MkdirAll(to, 0o700); err != nil {
		return 0, err
	}

	args := []string{"carrier", "set", "write", kind, "--medium", "drive", "--to", to, "--own-disk", "--without-escrow"}
	if kind == "readable" {
		args = append(args, "--readable")
	}
	return c.runCommand(ctx, 1, args...)
}

// runCommand runs a command several times, and returns the mean CPU time that it and the node take for it.
func (c *centre) runCommand(ctx context.Context, times int, args ...string) (time.Duration, error) {
	args = append(args, "--config", c.File)
	var ofCommand time.Duration
	run := func() error {
		cost, err := process.Measure(exec.CommandContext(ctx, c.network.Programs.Dengbei, args...))
		ofCommand += cost.CPU
		return err
	}

	ofNode, err := c.nodeCPU(ctx, times, func(int) error { return c.network.ByTwo(ctx, args, run) })
	if err != nil {
		return 0, fmt.Errorf("dengbei %s %s: %w", args[0], args[1], err)
	}
	return ofNode + ofCommand/time.Duration(times), nil
}

// nodeCPU does some work several times. It returns the node's mean CPU time, with the background work that follows.
func (c *centre) nodeCPU(ctx context.Context, times int, work func(i int) error) (time.Duration, error) {
	if err := c.awaitQuiet(ctx); err != nil {
		return 0, err
	}
	before, err := process.CPU(c.PID())
	if err != nil {
		return 0, err
	}

	for i := range times {
		if err := work(i); err != nil {
			return 0, err
		}
	}

	if err := c.awaitQuiet(ctx); err != nil {
		return 0, err
	}
	after, err := process.CPU(c.PID())
	return (after - before) / time.Duration(times), err
}

// awaitQuiet also waits for the items' text, since that job rests between its batches and is then not busy.
func (c *centre) awaitQuiet(ctx context.Context) error {
	return poll(ctx, func() (bool, error) {
		found, errIndex := c.Registrar.ItemSearch.List(ctx, &nodepb.ListItemsRequest{Limit: 1})
		status, err := c.Status(ctx)
		return found.GetCoverage().GetPendingText() == 0 && len(status.GetBusy()) == 0, errors.Join(errIndex, err)
	})
}

// measureCorrections corrects the titles of items all over a record. It waits for the index after each, which would else take several at once.
func (c *centre) measureCorrections(ctx context.Context, number string) ([]figure, error) {
	if _, err := c.correct(ctx, item.ID{Record: number, Ordinal: 1}); err != nil {
		return nil, err
	}

	var times []time.Duration
	cpu, err := c.nodeCPU(ctx, timedCorrections, func(i int) error {
		took, err := c.correct(ctx, item.ID{Record: number, Ordinal: 1 + (i+1)*(c.source.items-1)/timedCorrections})
		times = append(times, took)
		return err
	})
	if err != nil {
		return nil, err
	}

	slices.Sort(times)
	return []figure{
		{"correction", "ms", times[len(times)/2].Seconds() * 1000},
		{"correction until it is indexed, CPU", "ms", cpu.Seconds() * 1000},
	}, nil
}

// correct gives an item a new title, and waits until the index has it. It returns how long the officer has waited.
func (c *centre) correct(ctx context.Context, id item.ID) (time.Duration, error) {
	c.corrected++
	title := &nodepb.ElementChange{Name: "题名", To: fmt.Sprintf("更正的题名 %d", c.corrected)}

	began := time.Now()
	checked, err := c.Registrar.Corrections.Check(ctx, &nodepb.CorrectItemRequest{Id: id.String(), Changes: []*nodepb.ElementChange{title}, Reason: "题名有错字"})
	if err != nil {
		return 0, err
	}
	if _, err := c.Registrar.Corrections.Correct(ctx, checked); err != nil {
		return 0, err
	}
	took := time.Since(began)

	return took, poll(ctx, func() (bool, error) {
		found, err := c.Registrar.ItemSearch.List(ctx, &nodepb.ListItemsRequest{Text: "更正的题名", Limit: 2 * timedCorrections})
		isCorrected := func(hit *nodepb.ItemHit) bool { return hit.GetItem().GetTitle() == title.GetTo() }
		return slices.ContainsFunc(found.GetHits(), isCorrected), err
	})
}

// archive registers the source as one record, and transfers it to the archive, which may then correct it.
func (c *centre) archive(ctx context.Context) (number string, _ error) {
	if err := errors.Join(c.submit(ctx), c.awaitIndex(ctx)); err != nil {
		return "", err
	}
	found, err := c.Registrar.ItemSearch.List(ctx, &nodepb.ListItemsRequest{Limit: 1})
	if err != nil {
		return "", err
	}
	number = found.GetHits()[0].GetItem().GetRecord()

	officer := []string{"--config", c.File}
	unit := []string{"--node", c.Config.Peer.Listen, "--credential", c.network.Path("registrants", c.Code)}
	run := func(as []string, into any, args ...string) {
		if err == nil {
			err = c.network.CLI(ctx, into, append(args, as...)...)
		}
	}

	var transfer struct{ ID string }
	run(officer, nil, "registrant", "agreement", "propose", c.Registrant.ID, "2", "--use", "--custody", "central-at-registration")
	run(unit, nil, "registrant", "agreement", "sign", "2", "--use", "--custody", "central-at-registration")
	run(officer, &transfer, "record", "transfer", "open", c.Registrant.ID, number)
	run(unit, nil, "record", "transfer", "opinion", transfer.ID, "open", "--wait")
	run(unit, nil, "record", "transfer", "sign", transfer.ID)
	run(officer, nil, "record", "transfer", "accept", transfer.ID)
	if err != nil {
		return "", err
	}

	return number, poll(ctx, func() (bool, error) {
		shown, err := c.Registrar.Items.Show(ctx, &nodepb.ShowItemRequest{Id: number + "-0001"})
		return shown.GetCorrectable(), err
	})
}
