package main

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"dengbei/deploy/bench/report"
	"dengbei/deploy/e2e/network"
	"dengbei/deploy/internal/synthetic"
	"dengbei/node/nodepb"
)

// otherCounty has the records of other centres. It is not below the owner, which would have a part in them.
const otherCounty = "330282"

// besideOthers times the owner's work, has another centre register some records, and times it again.
func (a *archive) besideOthers(ctx context.Context, n *network.Network, f *flags, media string, r *report.Report) error {
	other, err := n.Join(ctx, network.Spec{Code: otherCounty, Name: "慈溪市", Timing: "wan", Bare: true})
	if err != nil {
		return err
	}
	if err := other.End(); err != nil { // its records have no files
		return err
	}
	w := &ownWork{archive: a, network: n, media: media, quick: f.Quick}
	if err := w.splitKeys(ctx); err != nil {
		return err
	}
	if err := a.idle(ctx); err != nil { // a set leaves out records whose items are not listed yet
		return err
	}

	// The page takes longer with each set, so it is timed between the same sets.
	alone, err := w.timeAll(ctx, f.restarts, w.offlineSet, w.page, w.drill, w.start, w.recovery)
	if err != nil {
		return fmt.Errorf("without other records: %w", err)
	}
	if err := w.register(ctx, other, f.others); err != nil {
		return err
	}
	beside, err := w.timeAll(ctx, f.restarts, w.page, w.offlineSet, w.drill, w.start, w.recovery)
	if err != nil {
		return fmt.Errorf("beside other records: %w", err)
	}

	r.Note("%d records of the owner, alone and beside %d of another centre; medians of %d", a.submitted, f.others, f.restarts)
	for _, x := range alone {
		y := beside[slices.IndexFunc(beside, func(y figure) bool { return y.name == x.name })]
		r.Add(report.Row{Name: x.name, Unit: x.unit, Ours: y.value, Peer: x.value, PeerName: "alone"})
		r.Add(report.Row{Name: x.name + ": times as long", Unit: "×", Ours: y.value / x.value})
	}
	return nil
}

// register waits until the owner has the records in its catalogue, and a checkpoint with them is published.
func (w *ownWork) register(ctx context.Context, other *network.Centre, records int) error {
	const together = 100
	unit, commands, err := synthetic.NewUnit(other.Code)
	if err != nil {
		return err
	}
	for first := 0; first < records; first += together {
		commands = append(commands, unit.Submission(uint64(first), min(together, records-first)))
	}

	if err := synthetic.Propose(ctx, other.Config, w.network.Centres[0].Config, slices.Values(commands)); err != nil {
		return err
	}
	if err := w.awaitRegistry(ctx); err != nil {
		return err
	}
	return w.awaitCatalogue(ctx)
}

// awaitRegistry waits until the owner has all that the founder has now.
func (w *ownWork) awaitRegistry(ctx context.Context) error {
	founder, err := w.network.Centres[0].Status(ctx)
	if err != nil {
		return err
	}
	return poll(ctx, func() (bool, error) {
		s, err := w.owner.Status(ctx)
		return s.GetLogSize() >= founder.GetLogSize(), err
	})
}

func (w *ownWork) awaitCatalogue(ctx context.Context) error {
	if err := w.signIn(ctx); err != nil {
		return err
	}
	return poll(ctx, func() (bool, error) {
		s, errStatus := w.owner.Status(ctx)
		list, errList := w.owner.Registrar.Records.List(ctx, &nodepb.ListRecordsRequest{Limit: 1})
		return min(list.GetWatermark(), s.GetPublishedSize()) >= s.GetLogSize(), errors.Join(errStatus, errList)
	})
}
