package search

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"dengbei/node/internal/holdings/itemindex"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/ledger"
	"dengbei/registry/registrypb"
)

// A block says that a record may be classified, whether or not OCR has found the mark. So it raises the same questions about the rest of
// a divided volume as a mark does.

func originOfBlock(p *registrypb.Purge) string {
	return fmt.Sprintf("%d.block.%.8x", p.GetBlock().GetSeq(), p.GetBlock().GetId())
}

// followBlocks asks about the neighbours of blocked and purged records, and clears those of blocks that have ended.
func (s *Service) followBlocks(ctx context.Context) error {
	state := s.cfg.Ledger.State()
	all, failed := state.Purges()

	var ended []string
	for _, p := range all {
		switch {
		case state.CentreOf(p.GetBlock().GetAuthority()) != s.cfg.Centre:
		case p.GetUnblocking() != nil:
			ended = append(ended, originOfBlock(p))
		default:
			failed = errors.Join(failed, s.askNeighbours(ctx, p))
		}
	}

	if len(ended) == 0 {
		return failed
	}
	return errors.Join(failed, s.clearRaisedBy(ctx, ended, ledger.SystemActor, "封存已解除 · the block has ended"))
}

func (s *Service) askNeighbours(ctx context.Context, p *registrypb.Purge) error {
	blocked, err := s.cfg.Ledger.State().RecordBySeq(p.GetBlock().GetSeq())
	if err != nil {
		return err
	}
	neighbours, failed := s.cfg.Lists.Neighbours(ctx, p, s.recordsOfVolume(ctx))

	mark := itemindex.Mark{
		Place: itemindex.Place{Index: -1, Page: 1, Of: originOfBlock(p)},
		Text:  "可能同卷的档案已封存或清除 · blocked or purged, and perhaps of this volume: " + blocked.GetNumber(),
	}
	for len(neighbours) > 0 {
		seq := neighbours[0].Record
		n := slices.IndexFunc(neighbours, func(it itemlist.VolumeItem) bool { return it.Record != seq })
		if n < 0 {
			n = len(neighbours)
		}

		failed = errors.Join(failed, s.askItems(ctx, neighbours[:n], mark, p.GetBlockedAtMillis()))
		neighbours = neighbours[n:]
	}
	return failed
}

// askItems withholds some items of one record for a mark elsewhere, unless officers have cleared them of it.
func (s *Service) askItems(ctx context.Context, items []itemlist.VolumeItem, mark itemindex.Mark, sinceMillis int64) error {
	rec, err := s.cfg.Ledger.State().RecordBySeq(items[0].Record)
	if err != nil || storage.NotDestroyed(rec) != nil {
		return err
	}
	var ordinals []int
	for _, it := range items {
		ordinals = append(ordinals, it.Ordinal)
	}
	found, err := s.cfg.Lists.FindCurrent(ctx, rec, ordinals...)
	if err != nil {
		return err
	}

	var asked []itemindex.Question
	for _, c := range found {
		if len(c.Item.Files) > 0 {
			mark.Path = c.Item.Files[0].FullPath() // officers may look at this file
			asked = append(asked, itemindex.Question{Ordinal: c.ID.Ordinal, Marks: []itemindex.Mark{mark}, SinceMillis: sinceMillis})
		}
	}
	_, err = s.settle(ctx, rec.GetSeq(), asked...)
	return err
}
