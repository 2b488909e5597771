package continuity

import (
	"context"
	"fmt"
	"slices"

	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/registry/intake"
)

// pairRemainder pairs the lines of a remainder with the items that the centre has made them of. Nothing has to be guessed.
func (s *Service) pairRemainder(ctx context.Context, a arrival, sub *intake.Submission, c *Continuation) error {
	rec, err := s.c.Ledger.State().RecordByNumber(recordinfo.RemainderOf(sub.Batch))
	if err != nil {
		return err
	}
	ordinals, err := recordinfo.MovedOrdinals(sub)
	if err != nil {
		return err
	}
	items, err := s.itemsOf(ctx, rec)
	if err != nil {
		return err
	}
	if c.Lines, err = a.lines(); err != nil {
		return err
	}

	for _, e := range items {
		if e.Current == nil || e.Destroyed() {
			continue
		}
		if rec.GetScanOf() != nil { // a scan takes its fields from its item
			e.work = nil
		}

		c.Amended = append(c.Amended, e)
		if i, moved := slices.BinarySearch(ordinals, e.Ordinal); moved {
			c.Pairs = append(c.Pairs, Pair{Earlier: e, Line: i + 1, Replaces: true, Best: true, moved: true})
		}
	}
	if len(c.Pairs) != len(ordinals) || len(c.Lines) != len(ordinals) {
		return fmt.Errorf("the remainder of %s has %d lines for %d items, of which %d can be read", rec.GetNumber(), len(c.Lines), len(ordinals), len(c.Pairs))
	}
	return nil
}
