package continuity

import (
	"context"
	"slices"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/registry"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// Findings returns what an officer has to know of a continuation before she accepts it, the destroyed items first.
func (c *Continuation) Findings(record int) []fournature.ContinuedItem {
	var destroyed, others []fournature.ContinuedItem
	c.EachLine(func(stated, described *item.Item, pairs []Pair) {
		finding := func(p Pair, code string) fournature.ContinuedItem {
			f := fournature.ContinuedItem{Record: record, Item: p.ID().String(), Code: code}
			if len(stated.Files) > 0 {
				f.Path = stated.Files[0].FullPath()
			}
			return f
		}

		for _, p := range pairs {
			if p.Returns(stated) {
				destroyed = append(destroyed, finding(p, fournature.CodeItemDestroyed))
			}
		}
		switch {
		case pairs[0].Unsure && pairs[0].Lacking:
			others = append(others, finding(pairs[0], fournature.CodeItemLacksFiles))
		case pairs[0].Unsure:
			others = append(others, finding(pairs[0], fournature.CodeItemGuessed))
		}
		if _, conflict := pairs[0].KeptScans(stated); conflict || len(Overruled(stated, described, pairs[0])) > 0 {
			others = append(others, finding(pairs[0], fournature.CodeItemKeeps))
		}
	})
	return append(destroyed, others...)
}

// Doubled returns an item that would stay in force beside a line with its code, only because nobody has confirmed that the two are one.
func (c *Continuation) Doubled() (_ Pair, found bool) {
	for _, p := range c.Pairs {
		if p.Unsure && !p.Replaces && p.hasCodeOf(c.Lines[p.Line-1]) {
			return p, true
		}
	}
	return Pair{}, false
}

// Overruled returns the elements that a line has changed since its source's last word, and that stay as they were.
func Overruled(stated, described *item.Item, p Pair) []item.Change {
	if described == stated {
		return nil
	}

	kept := slices.Clone(described.Revisions()[len(described.Revisions())-1].Changes)
	if p.Current == nil {
		return kept
	}
	before := p.Current.Registered()
	return slices.DeleteFunc(kept, func(c item.Change) bool {
		return itemlist.JoinedValue(before.Metadata, c.Name) == itemlist.JoinedValue(stated.Metadata, c.Name) && before.Field(c.Name) == stated.Field(c.Name) &&
			itemlist.LabelOf(before) == itemlist.LabelOf(stated)
	})
}

// Returning returns the findings about the destroyed items that a record in the quarantine would bring back. It reads no list of an
// amended record that has lost none.
func (s *Service) Returning(ctx context.Context, id digest.Digest, sub *intake.Submission, record int) ([]fournature.ContinuedItem, error) {
	if number := sub.Records[record].Amends; number != "" {
		amended, err := s.c.Ledger.State().RecordByNumber(number)
		if err != nil {
			return nil, err
		}
		chain, err := s.amendedBefore(amended)
		hasLostItems := func(rec *registrypb.Record) bool {
			return len(registry.DestroyedItems(rec)) > 0 && rec.GetDestroyedAtMillis() == 0
		}
		if err != nil || !slices.ContainsFunc(chain, hasLostItems) {
			return nil, err
		}
	}

	c, err := s.Submitted(ctx, id, sub, record, false)
	if err != nil {
		return nil, err
	}
	if c.Uncompared != nil && !itemlist.IsGone(c.Uncompared) {
		return nil, c.Uncompared
	}
	return slices.DeleteFunc(c.Findings(record), func(f fournature.ContinuedItem) bool { return f.Code != fournature.CodeItemDestroyed }), nil
}
