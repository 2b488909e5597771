package remainder

import (
	"context"
	"fmt"
	"slices"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// Plan has the ascending ordinals of the items that a purge would still take with it, although nobody has named them or given them up.
type Plan struct {
	Movable     []int
	Inseparable []int
}

// knownPlan spares reading a list again while officers decide.
type knownPlan struct {
	Plan
	basis string // all that it depends on
}

// isNeighbour reports whether an item would be in force without its record's block, and is not meant to go with it.
func isNeighbour(behind *registrypb.Record, p *registrypb.Purge, ordinal int) bool {
	named := slices.Contains(p.GetClassified(), uint32(ordinal)) || slices.Contains(p.GetGivenUp(), uint32(ordinal))
	return !named && registry.ItemInForce(behind, ordinal)
}

// Plan returns that for a block which names items. An item is inseparable too while its files are lost, or its remainder is turned down.
func (s *Service) Plan(ctx context.Context, p *registrypb.Purge) (Plan, error) {
	state := s.c.Ledger.State()
	basis := fmt.Sprint(state.Size(), state.Revision(registry.PurgesRevision), p.GetClassified(), p.GetGivenUp())
	rec, err := state.BehindBlock(p.GetBlock().GetSeq())
	if err != nil || !registry.KeepsWork(p) || !registry.MayHaveItemsInForce(rec) {
		return Plan{}, err
	}

	basis += fmt.Sprint(s.undrawableOf(rec))
	s.mu.Lock()
	known := s.plans[rec.GetSeq()]
	s.mu.Unlock()
	if known.basis != basis {
		if _, known.Plan, err = s.draftOf(ctx, rec, p); err != nil {
			return Plan{}, err
		}
		s.mu.Lock()
		s.plans[rec.GetSeq()] = knownPlan{known.Plan, basis}
		s.mu.Unlock()
	}

	isTurnedDown := func(x intake.Summary) bool { return x.Phase == intake.Returned || x.Phase == intake.Refused }
	if s.c.Losses.Of(rec) || slices.ContainsFunc(s.Waiting(rec.GetNumber()), isTurnedDown) {
		return Plan{Inseparable: slices.Sorted(slices.Values(slices.Concat(known.Movable, known.Inseparable)))}, nil
	}
	return known.Plan, nil
}

// neighbour is an item that is to move, as its source has described it.
type neighbour struct {
	ordinal int
	*item.Item
	cuts []cut // its files that are drawn anew
}

// draftOf returns the remainder of a record as it would be now, with its plan. It draws no page, and so has stand-ins for new files.
func (s *Service) draftOf(ctx context.Context, rec *registrypb.Record, p *registrypb.Purge) (*draft, Plan, error) {
	items, inseparable, err := s.neighbours(ctx, rec, p)
	if err != nil {
		return nil, Plan{}, fmt.Errorf("read the other items of record %s: %w", rec.GetNumber(), err)
	}

	return s.draftWith(ctx, rec, items, inseparable)
}

// draftWith is [Service.draftOf] for items that can be parted from the classified ones.
func (s *Service) draftWith(ctx context.Context, rec *registrypb.Record, items []neighbour, inseparable []int) (*draft, Plan, error) {
	// The record's own description may be classified, so each row has to say all. What does not read back the same stays behind.
	for {
		d, err := s.describe(ctx, rec, items)
		if err != nil {
			return nil, Plan{}, fmt.Errorf("describe the other items of record %s: %w", rec.GetNumber(), err)
		}
		if len(d.altered) == 0 {
			plan := Plan{Inseparable: slices.Sorted(slices.Values(inseparable))}
			for _, x := range items {
				plan.Movable = append(plan.Movable, x.ordinal)
			}
			return d, plan, nil
		}

		inseparable = append(inseparable, d.altered...)
		items = slices.DeleteFunc(items, func(x neighbour) bool { return slices.Contains(d.altered, x.ordinal) })
	}
}

// neighbours parts the items that are not classified into those that have nothing of a classified or marked one, and the others.
func (s *Service) neighbours(ctx context.Context, rec *registrypb.Record, p *registrypb.Purge) (movable []neighbour, inseparable []int, _ error) {
	marked, err := s.c.Search.Withheld(ctx, rec)
	if err != nil {
		return nil, nil, err
	}

	// A remainder is an ordinary record. It would escape the retention rule of a series, and the labels of a conversion's original.
	original, err := s.c.Lists.Original(rec)
	if err != nil {
		return nil, nil, err
	}
	isConversion := original.Record != nil && !original.Scans
	staysWhole := isConversion || rec.GetSeries() != "" || rec.GetContent().GetReportYear() != 0

	suspect, suspectVolumes := suspectFiles{}, map[string]bool{}
	var all []neighbour
	err = s.c.Lists.EachCurrent(ctx, rec, func(c *itemlist.Current) error {
		ordinal := c.ID.Ordinal
		isClassified := slices.Contains(p.GetClassified(), uint32(ordinal))
		if isClassified || marked.Has(ordinal) {
			for _, f := range c.Item.Files {
				suspect.add(f, isClassified)
			}
		}
		if isClassified {
			suspectVolumes[c.Registered().Volume] = true
		}
		if !c.Item.Accompanying && isNeighbour(rec, p, ordinal) {
			all = append(all, neighbour{ordinal: ordinal, Item: c.Stated()})
		}
		return nil
	})
	if err != nil {
		return nil, nil, err
	}

	var shared *sharedFiles // read for the first item that needs it
	for _, x := range all {
		isParted := !slices.ContainsFunc(x.Files, suspect.has)
		if !isParted && shared == nil {
			if shared, err = s.sharedFilesOf(ctx, rec, suspect); err != nil {
				return nil, nil, err
			}
		}
		if !isParted {
			x, isParted = shared.cutOut(x)
		}

		// The files of a volume are its cover and its list of contents.
		listsItem := rowOf(x.Item).Fields().IsVolume && (x.Volume == "" || suspectVolumes[""] || suspectVolumes[x.Volume])
		if staysWhole || !isParted || listsItem || marked.Has(x.ordinal) {
			inseparable = append(inseparable, x.ordinal)
		} else {
			movable = append(movable, x)
		}
	}
	return movable, inseparable, nil
}

// Harmless returns the items that a purge has given up only because they could not move. One with a secrecy mark is not among them, nor a
// volume, whose list of contents may name the classified item.
func (s *Service) Harmless(ctx context.Context, rec *registrypb.Record, p *registrypb.Purge) (ordinals []uint32) {
	if !registry.KeepsWork(p) || len(p.GetGivenUp()) == 0 {
		return nil
	}
	marked, err := s.c.Search.Withheld(ctx, rec)
	if err != nil { // what cannot be read is not known to be harmless
		return nil
	}

	_ = s.c.Lists.EachCurrent(ctx, rec, func(c *itemlist.Current) error { // likewise
		ordinal := uint32(c.ID.Ordinal)
		_, isGivenUp := slices.BinarySearch(p.GetGivenUp(), ordinal)
		isSuspect := slices.Contains(p.GetClassified(), ordinal) || marked.Has(c.ID.Ordinal)
		if isGivenUp && !isSuspect && !rowOf(c.Stated()).Fields().IsVolume {
			ordinals = append(ordinals, ordinal)
		}
		return nil
	})
	return ordinals
}
