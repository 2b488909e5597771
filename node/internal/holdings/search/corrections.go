package search

import (
	"context"
	"errors"
	"time"

	"dengbei/node/internal/holdings/itemindex"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/store/storage"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

func (s *Service) followAppraisals(ctx context.Context) error {
	state := s.cfg.Ledger.State()
	_, err := s.appraisals.Get(state, registry.DisposalsRevision, "", func() (bool, error) {
		all, err := state.Disposals(s.cfg.Centre)
		return true, errors.Join(err, s.cfg.Index.FollowAppraisals(ctx, all))
	})
	return err
}

// indexCorrections reads some records again whose items may have changed, and reports whether any were waiting.
func (s *Service) indexCorrections(ctx context.Context) (bool, error) {
	began := time.Now()
	lists, err := s.cfg.Index.WaitingCorrections(ctx, began, textsAtOnce)
	if err != nil || len(lists) == 0 {
		return false, err
	}
	if waits, err := s.cfg.Repositories.AwaitsIndexes(); err != nil || waits {
		return false, err
	}

	for i := 0; i < len(lists) && err == nil && time.Since(began) < turn; i++ {
		err = s.indexAgain(ctx, lists[i])
	}
	return true, err
}

func (s *Service) indexAgain(ctx context.Context, list itemindex.List) error {
	items, err := s.currentRows(ctx, list)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil {
		s.listFailures[list.Record]++
		if !s.knownAbsent(list.Record, err) {
			s.cfg.Log.Warn("the corrections of a record are indexed later", "seq", list.Record, "err", err)
		}
		return s.cfg.Index.Postpone(ctx, list.Record, retryAt(s.listFailures[list.Record]))
	}
	return s.cfg.Index.Correct(ctx, list, items)
}

// currentRows returns none for a record that is blocked, destroyed or lost. If it comes back, its list is indexed anew.
func (s *Service) currentRows(ctx context.Context, list itemindex.List) (map[int]itemindex.Row, error) {
	rec, err := s.cfg.Ledger.State().RecordBySeq(list.Record)
	if err != nil || storage.NotDestroyed(rec) != nil {
		return nil, err
	}
	hidden, _ := s.cfg.Keys.OpenRecord(rec) // without its keys, its files cannot be read either
	if same, err := s.cfg.Lists.IsAsCertified(rec); err != nil || same && !itemlist.MayHaveTermCodes(hidden) {
		return nil, err
	}

	items, lost := map[int]itemindex.Row{}, false
	err = s.eachChanged(ctx, list, rec, func(id item.ID, it itemindex.Row) error {
		items[id.Ordinal], lost = it, lost || itemlist.HasLostCorrection(&it.Item)
		return nil
	})
	if errors.Is(err, rpc.ErrLost) {
		return nil, nil
	}
	if err == nil && lost {
		s.cfg.Incidents.Raise(alarm.Lost, message.New("correction.lost", "record", rec.GetNumber()), nil)
	}
	return items, err
}

// eachChanged is [Service.eachIndexed] for a record that is read again. After corrections alone it visits only the corrected items.
func (s *Service) eachChanged(ctx context.Context, list itemindex.List, rec *registrypb.Record, visit func(item.ID, itemindex.Row) error) error {
	onlyCorrected, err := s.cfg.Index.IsOnlyCorrected(ctx, list)
	if err != nil {
		return err
	}
	if !onlyCorrected {
		return s.eachIndexed(ctx, rec, visit)
	}

	corrected, err := s.cfg.Lists.FindCorrected(ctx, rec)
	asRow := s.asRows(rec, visit)
	for i := 0; i < len(corrected) && err == nil; i++ {
		err = asRow(corrected[i])
	}
	return err
}
