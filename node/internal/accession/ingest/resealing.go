package ingest

import (
	"errors"
	"slices"

	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// errSealedToThief is returned for a record of a break-in whose fields no centre can open.
var errSealedToThief = message.New("submission.sealed_to_thief")

// errSealedToLostKey is returned for a record whose fields are sealed to a key that a recovery has not brought back.
var errSealedToLostKey = message.New("submission.sealed_to_lost_key")

// checkUnsealable returns why a record whose fields cannot be opened here is not stored again: it would count as safe, and could not be
// restored. For one of a break-in, package reseal at a centre above ends the wait.
func (d *Pipeline) checkUnsealable(rec *registrypb.Record) error {
	state := d.ledger.State()
	g, errGuard := state.Guard(rec.GetAuthority())
	members, errMembers := state.Members()
	during := func(b *registrypb.BreakIn) bool { return registry.During(b, rec.GetRegisteredAtMillis()) }
	if err := errors.Join(errGuard, errMembers); err != nil {
		return err
	}
	if !slices.ContainsFunc(g.GetBreakIns(), during) {
		return errSealedToLostKey
	}

	above := func(m *registrypb.Member) bool {
		return state.Divisions().Supervises(m.GetCode(), d.cfg.Centre) && m.GetCode() != d.cfg.Centre
	}
	if !slices.ContainsFunc(members, above) {
		return errSealedToThief
	}
	return message.New("submission.awaits_resealing").Wrap(rpc.ErrState)
}
