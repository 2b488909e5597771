package itemlist

import (
	"context"
	"slices"

	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// BecomesControlled reports a change of the opinion on opening to 控制.
func BecomesControlled(before, after *item.Item) bool {
	return after.Opening == intake.OpeningControlled && before.Opening != intake.OpeningControlled
}

// LastControlled returns by ordinal the items that a correction has made 控制, each with the position of the record's corrections before
// the last such one. It reads the corrections, because release 0.5 did not register that. The result must not be changed.
func (l *Lists) LastControlled(ctx context.Context, rec *registrypb.Record) (map[int]uint64, error) {
	all, err := l.ledger.State().CorrectionsOf(rec.GetSeq())
	if err != nil || len(all) == 0 {
		return nil, err
	}
	version := listVersion{root: string(all[0].GetRoot())}
	if known, ok := l.controlled.get(version); ok {
		return known, nil
	}

	c, err := l.readCorrections(ctx, rec)
	if err != nil {
		return nil, err
	}
	replaced := map[int]uint64{}
	for ordinal, line := range c.lines {
		after := line.item
		for _, r := range slices.Backward(line.item.Revisions()) {
			if BecomesControlled(r.Before, after) {
				replaced[ordinal] = r.Replaces
				break
			}
			after = r.Before
		}
	}

	if c.list.GetSeq() == all[0].GetSeq() { // a lost list may come back
		l.controlled.put(version, replaced)
	}
	return replaced, nil
}
