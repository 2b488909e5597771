package ingest

import (
	"context"
	"errors"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/store/storage"
	"dengbei/node/rpc"
	"dengbei/registry"
)

// isStored reports whether this centre can give a registered submission back. A unit that is told so may delete its originals, so
// in doubt its files are taken again. The error says that the content was destroyed.
func (s *Service) isStored(ctx context.Context, id digest.Digest) (bool, error) {
	records, err := recordinfo.RecordsOf(s.ledger.State(), s.cfg.Centre, id)
	if errors.Is(err, registry.ErrNotFound) { // this replica is behind its own registration
		return true, nil
	} else if err != nil {
		return false, err
	}

	var destroyed error
	stored := true
	for _, rec := range records {
		if err := storage.NotDestroyed(rec); err != nil {
			destroyed = err
			continue
		}
		if _, sealed := s.keys.OpenRecord(rec); sealed != nil || s.losses.Of(rec) { // without its fields it cannot be restored
			stored = false
			continue
		}

		err := s.repos.Present(ctx, rec)
		if ctx.Err() != nil {
			return false, ctx.Err()
		}
		if errors.Is(err, rpc.ErrLost) {
			s.losses.Mark(rec, true)
		}
		stored = stored && err == nil
	}

	if !stored {
		return false, nil
	}
	return destroyed == nil, destroyed
}
