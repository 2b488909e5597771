package demo

import (
	"context"
	"slices"
	"time"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/node/nodepb"
)

// troubledCentre never splits its keys, so that the province's console has something to show.
const troubledCentre = smallCentre

// secureAllButOne splits the CA, and the keys of every centre but the troubled one. The recovered county has new keys, and so splits again.
func (d *demo) secureAllButOne(ctx context.Context) error {
	for _, c := range d.centres {
		if c.code == troubledCentre {
			continue
		}

		folder := c.code
		if c.code == lostCentre {
			folder += "-after-recovery"
		}
		if err := d.splitKeys(ctx, c, folder); err != nil {
			return err
		}
	}
	return d.splitKeys(ctx, d.centre(founderCode), "ca", "--ca")
}

// tellOfLowerCentres prints the province's rows, once it has heard of the splits. It asks a centre with a fault again within seconds.
func (d *demo) tellOfLowerCentres(ctx context.Context) error {
	const patience = 30 * time.Second

	var rows []*nodepb.LowerCentre
	outdated := func(row *nodepb.LowerCentre) bool {
		return row.GetCode() != troubledCentre && row.GetCondition() != "sound"
	}
	deadline := time.Now().Add(patience)
	err := cli.Poll(ctx, 2*patience, "the province's table of lower centres", func(ctx context.Context) (bool, error) {
		r, err := d.centre(founderCode).operator.Centres.List(ctx, &nodepb.ListCentresRequest{})
		rows = r.GetCentres()
		return err == nil && (!slices.ContainsFunc(rows, outdated) || time.Now().After(deadline)), err
	})
	if err != nil {
		return err
	}

	d.say("%s has never split its keys. The province sees its lower centres so:", troubledCentre)
	for _, row := range rows {
		d.more("%s  %s  %s", row.GetCode(), row.GetName(), d.word(row.GetCondition()))
	}
	return nil
}
