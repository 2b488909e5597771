package search

import (
	"context"
	"errors"
	"maps"
	"slices"

	"dengbei/node/internal/holdings/itemindex"
	"dengbei/node/internal/store/storage"
)

// If a volume's pages may be shifted, those behind a mark may be another item's. So the volume is withheld with the marked item. That
// follows from the mark and the registered list, and has no event of its own.

// addVolumes adds to a record's questions the other items of each unchecked volume with a mark.
func (s *Service) addVolumes(ctx context.Context, seq uint64, all map[int]itemindex.Question) error {
	isMarked := func(ordinal int) bool { return len(all[ordinal].Marks) > 0 }
	if !slices.ContainsFunc(slices.Collect(maps.Keys(all)), isMarked) {
		return nil
	}
	rec, err := s.cfg.Ledger.State().RecordBySeq(seq)
	if err != nil || storage.NotDestroyed(rec) != nil {
		return err
	}

	volumes, err := s.cfg.Lists.UncheckedVolumes(ctx, rec)
	for _, ordinals := range volumes {
		if !slices.ContainsFunc(ordinals, isMarked) {
			continue
		}
		for _, ordinal := range ordinals {
			if !isMarked(ordinal) {
				all[ordinal] = itemindex.Question{Record: seq, Ordinal: ordinal, WithVolume: true}
			}
		}
	}
	return err
}

// keepVolumes leaves hidden what the index hides with its volume.
func keepVolumes(all map[int]itemindex.Question, indexed []itemindex.Question) {
	for _, q := range indexed {
		if q.WithVolume && !all[q.Ordinal].Withholds() {
			all[q.Ordinal] = q
		}
	}
}

// settleVolumes settles each record with a question once after a start, since a crash or an earlier release may have hidden only a part
// of a volume, and again after a block and while a list cannot be read.
func (s *Service) settleVolumes(ctx context.Context) error {
	if s.volumesSettled.Swap(true) {
		return nil
	}

	failed := s.followBlocks(ctx)
	all, err := s.cfg.Index.AllQuestions(ctx)
	failed = errors.Join(failed, err)
	for _, q := range all {
		failed = errors.Join(failed, s.askSplitVolume(ctx, q))
	}
	for _, q := range slices.CompactFunc(all, func(a, b itemindex.Question) bool { return a.Record == b.Record }) {
		_, err := s.settle(ctx, q.Record)
		failed = errors.Join(failed, err)
	}
	if failed != nil {
		s.volumesSettled.Store(false)
	}
	return failed
}
