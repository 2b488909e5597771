package ingest

import (
	"slices"

	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/intake"
)

// withoutExposed leaves out the submissions that would be stored under keys which a thief has, and notes why they wait. A lost record
// goes on, since those keys have opened it before.
func (d *Pipeline) withoutExposed(due []intake.Summary) []intake.Summary {
	if len(due) == 0 {
		return due
	}
	stolenSince, why := d.ledger.StolenKeysSince(d.cfg.Centre)
	if stolenSince != 0 {
		why = message.New("submission.awaits_keys").Wrap(rpc.ErrState)
	}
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
