package main

import (
	"context"
	"errors"
	"fmt"
	"net/url"

	"dengbei/node/nodepb"
	"dengbei/node/officer/staff"
)

// shareHolders are the officers among whom the keys are split.
var shareHolders = []string{"custodian", "registrar"}

func (c *county) escrow(ctx context.Context) error {
	split := []string{"escrow", "split", "--threshold", "2", "--shares", "2", "--out", c.network.Path("shares")}
	for _, officer := range shareHolders {
		var key struct{ Recipient string }
		if err := c.network.CLI(ctx, &key, "escrow", "officer-key", "-o", c.network.Path(officer+".key")); err != nil {
			return err
		}
		split = append(split, "--officer", key.Recipient)
	}

	var escrow struct{ Shares []string }
	err := c.command(ctx, &escrow, split...)
	c.shares = escrow.Shares
	return err
}

// showFirstItem destroys the county, begins its recovery over a slow line, and returns when the oldest item is found and shown in the console.
// The newest records are indexed first, so that item waits for the whole catalogue.
func (c *county) showFirstItem(ctx context.Context) error {
	c.Link.Slow(c.mbit * 1_000_000 / 8)
	defer c.Link.Slow(0)
	if err := c.Rebuild(ctx, c.holders[0]); err != nil {
		return err
	}
	for i, officer := range shareHolders {
		if err := c.command(ctx, nil, "escrow", "present", c.shares[i], "--identity", c.network.Path(officer+".key"), "--as", officer); err != nil {
			return err
		}
	}
	if err := c.AwaitGap(ctx); err != nil {
		return err
	}
	c.recovered = make(chan error, 1)
	go func() { c.recovered <- staff.ByTwo(ctx, c.Config, func() error { return c.recover(ctx) }) }()

	var it *nodepb.Item
	err := await(ctx, func() (found bool, err error) {
		select {
		case err := <-c.recovered:
			if c.recovered <- err; err != nil {
				return false, err
			}
		default:
		}
		if it, err = c.find(ctx, 0); errors.Is(err, errNotFound) {
			return false, nil
		}
		return true, err
	})
	if err != nil {
		return err
	}

	if err := c.expectPage(ctx, "items?text="+url.QueryEscape(it.GetCode()), it.GetTitle()); err != nil {
		return err
	}
	return c.expectPage(ctx, "items/"+it.GetId(), "data:image/jpeg;base64,")
}

// recover fails unless every record is back as it was certified.
func (c *county) recover(ctx context.Context) error {
	stream, err := c.Operator.Backups.Recover(ctx, &nodepb.RecoverRequest{})
	if err != nil {
		return err
	}
	var last *nodepb.RecoverReply
	for last.GetReport() == nil {
		if last, err = stream.Recv(); err != nil {
			return err
		}
	}

	if r := last.GetReport(); r.GetRecords() == 0 || len(r.GetLost())+len(r.GetMismatches()) > 0 {
		return fmt.Errorf("%d records are back; lost are %q, and %q differ", r.GetRecords(), r.GetLost(), r.GetMismatches())
	}
	return nil
}

// finishRecovery waits for the rest of the recovery, with the line at full speed.
func (c *county) finishRecovery(context.Context) error { return <-c.recovered }
