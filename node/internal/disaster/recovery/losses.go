package recovery

import (
	"context"
	"errors"

	"dengbei/node/internal/store/filestore"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// withGivenUp adds to some codes those of the centres that two officers have given up.
func (s *Service) withGivenUp(codes []string) ([]string, error) {
	members, err := s.ledger.State().Members()
	for _, m := range members {
		givenUp, err := s.ledger.State().GivenUp(s.cfg.Centre, m)
		if err != nil {
			return nil, err
		}
		if givenUp {
			codes = append(codes, m.GetCode())
		}
	}
	return codes, err
}

// registerLosses registers what no centre has given. Where that has to wait for a holder or an upgrade, the recovery goes on without it,
// and a job tries again.
func (r *Session) registerLosses(ctx context.Context, repos []*registrypb.Repository) error {
	s := r.service
	for _, repo := range repos {
		id := repo.GetId()
		if why, err := s.repos.Closed(id); err != nil {
			return err
		} else if why == "" || !r.covers(registry.FirstOwner(id)) {
			continue
		}

		err := s.loss.Register(ctx, id)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			s.log.Warn("a loss is not registered yet", "repository", id, "err", err)
		} else if !r.reverted[id] {
			if err := r.salvageSkipped(ctx, id); err != nil {
				return err
			}
			delete(r.LostFrom, id) // the registry now says it of each record
		}
	}
	return nil
}

// lostAlready reports a record that is known to be lost without reading it, and says whether it is.
func (r *Session) lostAlready(ctx context.Context, rec *registrypb.Record) (bool, error) {
	if err := r.noteReverted(rec); err != nil {
		return false, err
	}

	id, unit := rec.GetRepository(), rec.GetRegistrant()
	beyond := r.LostFrom[id] > 0 && rec.GetManifestSequence() >= r.LostFrom[id]
	switch {
	case r.NoKey[id] != "":
		r.lose(rec, rec.GetNumber()+": the password of repository "+id+" "+r.NoKey[id]+"; ask "+unit+" for the originals")
	case beyond && r.reverted[id]:
		r.lose(rec, rec.GetNumber()+": registered after the break-in, and taken back by the revert; holders may keep its files, which are not trusted; ask "+
			unit+" for the originals")
	case beyond || registry.Lost(rec) && !r.mayBeBack(ctx, rec):
		r.lose(rec, rec.GetNumber()+": registered, but no centre has its copy; ask "+unit+" for the originals")
	default:
		return false, nil
	}

	r.service.losses.Mark(rec, true)
	return true, nil
}

// mayBeBack reports whether a record that was declared lost is worth reading: later shares may have brought its keys.
func (r *Session) mayBeBack(ctx context.Context, rec *registrypb.Record) bool {
	s := r.service
	if lost, err := s.ledger.State().LostFiles(rec.GetRepository()); err != nil || len(lost) > 0 { // the holders were asked for these already
		return false
	}

	sealed, err := s.ledger.State().BehindBlock(rec.GetSeq())
	if err == nil {
		_, err = s.keys.OpenRecord(sealed)
	}
	return err == nil && s.repos.Present(ctx, rec) == nil
}

// traceBlocked looks for the files of a blocked record. A block hides its content, and must not hide its loss.
func (r *Session) traceBlocked(ctx context.Context, rec *registrypb.Record) {
	err := r.service.repos.Present(ctx, rec)
	if err != nil && ctx.Err() == nil && errors.Is(filestore.Unreadable(err), rpc.ErrLost) {
		r.lose(rec, rec.GetNumber()+": blocked, and some of its files are lost")
		r.service.losses.Mark(rec, true)
	} else if err == nil && registry.Lost(rec) {
		r.service.losses.Mark(rec, false)
	}
}
