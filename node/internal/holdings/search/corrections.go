package search

import (
	"context"
	"errors"
	"time"

	"dengbei/node/alarm"
	"dengbei/node/internal/holdings/itemindex"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/store/storage"
	"dengbei/node/message"
	"dengbei/node/rpc"
	"dengbei/registry/item"
)

// indexCorrections indexes the corrections of one record, and reports whether any were waiting.
func (s *Service) indexCorrections(ctx context.Context) (bool, error) {
	lists, err := s.cfg.Index.WaitingCorrections(ctx, time.Now(), 1)
	if err != nil || len(lists) == 0 {
		return false, err
	}
	if waits, err := s.cfg.Repositories.AwaitsIndexes(); err != nil || waits {
		return false, err
	}

	list := lists[0]
	items, err := s.correctedItems(ctx, list)
	if ctx.Err() != nil {
		return false, ctx.Err()
	}
	if err != nil {
		s.listFailures[list.Record]++
		if !s.knownAbsent(list.Record, err) {
			s.cfg.Log.Warn("the corrections of a record are indexed later", "seq", list.Record, "err", err)
		}
		return true, s.cfg.Index.Postpone(ctx, list.Record, retryAt(s.listFailures[list.Record]))
	}
	return true, s.cfg.Index.Correct(ctx, list, items)
}

// correctedItems returns none for a record that is blocked, destroyed or lost. If it comes back, its list is indexed anew.
func (s *Service) correctedItems(ctx context.Context, list itemindex.List) (map[int]*item.Item, error) {
	rec, err := s.cfg.Ledger.State().RecordBySeq(list.Record)
	if err != nil || storage.NotDestroyed(rec) != nil {
		return nil, err
	}

	items, lost := map[int]*item.Item{}, false
	err = s.eachIndexed(ctx, rec, func(id item.ID, it *item.Item) error {
		if it.Correction != nil || rec.GetScanOf() != nil {
			items[id.Ordinal], lost = it, lost || itemlist.HasLostCorrection(it)
		}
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
