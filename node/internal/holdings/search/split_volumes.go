package search

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"dengbei/node/internal/holdings/itemindex"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/status/message"
	"dengbei/registry/item"
)

// The items of a volume in other records get questions of their own. These outlast the purge of the marked record, and lead officers
// to each further record that has to be purged.

func originOf(q itemindex.Question, m itemindex.Mark) string {
	return fmt.Sprintf("%d.%d.%s", q.Record, q.Ordinal, markID(m))
}

func (s *Service) recordsOfVolume(ctx context.Context) itemlist.Candidates {
	return func(k itemlist.VolumeKey) ([]uint64, error) {
		return s.cfg.Index.RecordsOfVolume(ctx, k.Volume, k.Folder, k.CodePrefix)
	}
}

// askSplitVolume asks about the rest of a marked item's volume.
func (s *Service) askSplitVolume(ctx context.Context, q itemindex.Question) error {
	at := slices.IndexFunc(q.Marks, func(m itemindex.Mark) bool { return m.Of == "" })
	if at < 0 {
		return nil
	}
	rec, err := s.cfg.Ledger.State().RecordBySeq(q.Record)
	if err != nil {
		return err
	}
	withheld, err := s.Withheld(ctx, rec)
	if err != nil {
		return err
	}

	volume, failed := s.cfg.Lists.SplitVolumes(ctx, rec, func(ordinal int) bool { return ordinal == q.Ordinal }, s.recordsOfVolume(ctx))

	// It quotes nothing of the marked page, since a purge of that record does not reach it.
	mark := itemindex.Mark{
		Place: itemindex.Place{Index: -1, Page: 1, Of: originOf(q, q.Marks[at])},
		Text:  fmt.Sprintf("见同卷 · in the same volume: %s", item.ID{Record: rec.GetNumber(), Ordinal: q.Ordinal}),
	}
	for _, it := range volume {
		if mark.Path = it.File; it.Record != q.Record || !withheld.Has(it.Ordinal) {
			_, err := s.settle(ctx, it.Record, itemindex.Question{Ordinal: it.Ordinal, Marks: []itemindex.Mark{mark}, SinceMillis: q.SinceMillis})
			failed = errors.Join(failed, err)
		}
	}
	return failed
}

// clearSplitVolume clears the unconfirmed questions that some cleared marks of q have raised. After an error, officers answer the rest.
func (s *Service) clearSplitVolume(ctx context.Context, q itemindex.Question, cleared []itemindex.Mark, by, reason string) error {
	now, err := s.settle(ctx, q.Record)
	if err != nil {
		return err
	}
	if err := s.askSplitVolume(ctx, now[q.Ordinal]); err != nil { // for the marks that remain
		return err
	}

	var origins []string
	for _, m := range cleared {
		origins = append(origins, originOf(q, m))
	}
	return s.clearRaisedBy(ctx, origins, by, reason)
}

// clearRaisedBy clears the unconfirmed questions that have one of some origins.
func (s *Service) clearRaisedBy(ctx context.Context, origins []string, by, reason string) error {
	all, err := s.cfg.Index.AllQuestions(ctx)
	for _, other := range all {
		for _, m := range other.Marks {
			if err != nil || other.Confirmed || !slices.Contains(origins, m.Of) {
				continue
			}
			note := message.New("note.mark_cleared", "n", strconv.Itoa(other.Ordinal))
			err = s.register(ctx, other.Record, markEvent{stateCleared, other.Ordinal, []itemindex.Mark{{Place: m.Place}}}, by, note.Text+": "+reason)
		}
	}
	return err
}
