package ingest

import (
	"context"
	"slices"

	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/intake"
)

// withoutExposed leaves out the submissions that would be stored under keys which a thief has, or which officers have retired, and
// notes why they wait. A lost record goes on, since those keys have opened it before.
func (d *Pipeline) withoutExposed(ctx context.Context, due []intake.Summary) []intake.Summary {
	if len(due) == 0 {
		return due
	}
	why := d.awaitsKeys(ctx)
	if why == nil {
		return due
	}

	return slices.DeleteFunc(due, func(s intake.Summary) bool {
		if _, err := recordinfo.RecordsOf(d.ledger.State(), d.cfg.Centre, s.ID); err == nil {
			return false
		}
		d.noteError(s.ID, why)
		return true
	})
}

func (d *Pipeline) awaitsKeys(ctx context.Context) error {
	if d.useNewKeys != nil {
		if err := d.useNewKeys(ctx); err != nil {
			return err
		}
	}

	stolenSince, err := d.ledger.StolenKeysSince(d.cfg.Centre)
	if stolenSince != 0 {
		return message.New("submission.awaits_keys").Wrap(rpc.ErrState)
	}
	return err
}
