package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"dengbei/deploy/bench/report"
	"dengbei/node/nodepb"
	"dengbei/registry/item"
)

// timedCorrections is how many are made in each record, after one that is not timed.
const timedCorrections = 21

// corrections compares what one takes in records of some sizes, each at a new centre. The ratios are against the first size.
func (b *bench) corrections(ctx context.Context, sizes []int) error {
	var first float64
	for i, size := range sizes {
		source, err := writeSource(b.dir, size, true)
		if err != nil {
			return err
		}

		var millis float64
		err = b.withCentre(ctx, source, func(c *centre) (err error) {
			millis, err = c.medianCorrection(ctx)
			return err
		})
		if err != nil {
			return fmt.Errorf("correct a record of %d items: %w", size, err)
		}

		if i == 0 {
			first = millis
		}
		b.report.Add(report.Row{
			Name: fmt.Sprintf("record of %d items: correction", size), Unit: "ms", Ours: millis,
			Peer: first, PeerName: fmt.Sprintf("%d items", sizes[0]), Ratio: first / millis,
		})
	}
	return nil
}

// medianCorrection corrects the titles of items all over a new record, one right after the other.
func (c *centre) medianCorrection(ctx context.Context) (millis float64, _ error) {
	number, err := c.archive(ctx)
	if err != nil {
		return 0, err
	}

	var times []time.Duration
	for i := range timedCorrections + 1 {
		id := item.ID{Record: number, Ordinal: 1 + i*(c.source.items-1)/timedCorrections}
		title := &nodepb.ElementChange{Name: "题名", To: fmt.Sprintf("更正的题名 %d", i)}

		began := time.Now()
		checked, err := c.Registrar.Corrections.Check(ctx, &nodepb.CorrectItemRequest{Id: id.String(), Changes: []*nodepb.ElementChange{title}, Reason: "题名有错字"})
		if err == nil {
			_, err = c.Registrar.Corrections.Correct(ctx, checked)
		}
		if err != nil {
			return 0, err
		}
		times = append(times, time.Since(began))
	}

	times = slices.Sorted(slices.Values(times[1:]))
	return times[len(times)/2].Seconds() * 1000, nil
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
