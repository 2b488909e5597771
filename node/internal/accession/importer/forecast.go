package importer

import (
	"context"
	"slices"

	"dengbei/node/internal/accession/importplan"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/nodepb"
)

// forecast adds to the changes of a new plan what a take-over would do with them. It asks the code that a take-over asks, so that the
// review shows what will happen.
func (s *Service) forecast(ctx context.Context, t *task, plan *importplan.Plan, source *importplan.Source) error {
	listed, err := s.listedChanges(plan)
	if err != nil {
		return err
	}
	for key, c := range listed {
		if len(c.GetFields()) == 0 && !c.GetFiles() { // only staff have changed it, which needs no second reading of the source
			delete(listed, key)
		}
	}
	if len(listed) == 0 {
		return nil
	}

	byRecord, _, err := s.readChanges(ctx, t, source, listed)
	if err != nil {
		return err
	}
	r := &revision{Service: s, t: t, source: source}
	for _, changes := range byRecord {
		list, err := s.readList(ctx, changes[0].ID.Record)
		if err != nil {
			return err
		}
		for _, c := range changes {
			if err := r.foresee(ctx, c, list.VersionsAt(c.ID.Ordinal)); err != nil {
				return err
			}
		}
	}

	return plan.ReviseChanges(s.newChangeReader().seedOf, func(key importplan.Key, c *nodepb.ImportChange) {
		if seen := listed[key]; seen != nil {
			c.Left, c.Files, c.EarlierFiles = seen.GetLeft(), seen.GetFiles(), seen.GetEarlierFiles()
		}
	})
}

// foresee notes the outcome of one change in what is listed of it.
func (r *revision) foresee(ctx context.Context, c *importplan.Change, v *itemlist.Versions) error {
	if v == nil {
		return nil
	}
	onlyNew := importplan.Change{Fields: slices.DeleteFunc(slices.Clone(c.Fields), (*nodepb.ImportFieldChange).GetEarlier), Elements: c.Elements}
	if c.Left == "" && onlyNew.LiftsLabel(v.Now) {
		c.Left = importplan.LeftDescription
	}

	hasPast := v.Scanned || v.Former != nil // the files of any other item are new, and need not be read
	if hasPast && hasNewFiles(c) {
		scan, err := r.judgeFiles(ctx, c, v)
		if err != nil {
			return err
		}
		c.Listed.Files = scan != nil || c.Left != ""
		c.Listed.EarlierFiles = scan != nil && importplan.GoesBack(v, filesOf(scan.Files))
	}
	if hasNewFiles(c) && sharesFiles(v) {
		c.Left = importplan.LeftShared
	}

	c.Listed.Left = c.Left
	return nil
}
