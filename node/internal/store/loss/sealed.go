package loss

import (
	"context"
	"errors"

	"dengbei/node/identity"
	"dengbei/node/internal/trust/ledger"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// After a recovery without keys, releases up to 0.5 stored a lost record again although the key to its fields was gone. Its files are
// there, but nothing can compare them with its certificate or give them out, so it is lost until a recovery brings that key. The registry
// takes no loss in a repository that lacks no file. So only this centre notes it, and a cancellation takes the place of giving it up.

func isInForce(rec *registrypb.Record) bool {
	return rec.GetEnded() == nil || registry.MayHaveItemsInForce(rec)
}

// lacksKey reports whether a record was stored again, and no key of this centre opens its fields.
func (c Config) lacksKey(rec *registrypb.Record) (bool, error) {
	if rec.GetRelocatedAtMillis() == 0 || !isKept(rec, rec.GetRepository()) {
		return false, nil
	}
	rec, err := c.Ledger.State().BehindBlock(rec.GetSeq())
	if err != nil {
		return false, err
	}
	_, err = c.Keys.OpenRecord(rec)
	return errors.Is(err, identity.ErrSealed), nil
}

// noteKeyless notes such records as lost. It reads the records once after a start, and only at a centre that has lost keys.
func (s *Service) noteKeyless(ctx context.Context) error {
	if s.keylessNoted.Load() {
		return nil
	}
	if lost, err := s.hasLostKeys(); err != nil || !lost {
		return err
	}

	state := s.c.Ledger.State()
	for rec, err := range ledger.Records(ctx, state, state.Kept(s.c.Node.Centre)...) {
		if err != nil {
			return err
		}
		if lacks, err := s.c.lacksKey(rec); err != nil {
			return err
		} else if lacks && isInForce(rec) {
			s.c.Losses.Mark(rec, true)
		}
	}
	s.keylessNoted.Store(true)
	return nil
}

func (s *Service) hasLostKeys() (bool, error) {
	repositories, err := s.c.Ledger.State().Repositories(s.c.Node.Centre)
	for _, r := range repositories {
		if lost, err := s.c.Repositories.KeyLost(r.GetId()); err != nil || lost {
			return lost, err
		}
	}
	return false, err
}
