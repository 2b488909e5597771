package importer

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"dengbei/node/internal/accession/importplan"
	"dengbei/node/nodepb"
	"dengbei/registry"
)

// A plan forgets a row when it registers it. But a second row with the same code keeps its words, and so does the plan of another import.

// ForgetDeleted sets the rows of purged and destroyed items aside, and erases their words, as a new plan would. It reports false while
// a plan is being made or is damaged, and so cannot be searched.
func (s *Service) ForgetDeleted(ctx context.Context) (done bool, _ error) {
	done = true
	for _, t := range s.all() {
		searched, err := s.forgetDeletedIn(ctx, t)
		if err != nil {
			return false, fmt.Errorf("import %s: %w", t.id, err)
		}
		done = done && searched
	}
	return done, nil
}

func (s *Service) forgetDeletedIn(ctx context.Context, t *task) (searched bool, _ error) {
	plan := t.current().plan
	if plan == nil {
		return t.removeUnusedPlan()
	}

	outcomes, err := s.deletedRows(ctx, t, plan)
	if err == nil && len(outcomes) > 0 {
		defer s.wake()
		err = t.hold(ctx, func() error { return plan.Forget(outcomes) })
	}
	if t.current().plan != plan || plan.Damage() != nil {
		return false, nil
	}
	return err == nil, err
}

func (s *Service) deletedRows(ctx context.Context, t *task, plan *importplan.Plan) (outcomes []importplan.Outcome, _ error) {
	var v *standings
	err := plan.EachDescribed(func(key importplan.Key, code string) (err error) {
		if v == nil {
			if err := s.index.catchUpFor(ctx); err != nil {
				return err
			}
			if v, err = s.standingsOf(ctx, t); err != nil {
				return err
			}
		}

		st, err := v.of(key, code)
		if err != nil || st.Standing != importplan.Ended || st.Record == "" {
			return errors.Join(err, ctx.Err())
		}
		rec, err := s.c.Ledger.State().RecordByNumber(st.Record)
		onlyBlocked := registry.Blocked(rec) && rec.GetPurgedAtMillis() == 0
		if err != nil || onlyBlocked { // a block deletes nothing
			return err
		}

		o := importplan.Outcome{Key: key, State: importplan.SetAside, Record: st.Record, Problems: st.Problems}
		if len(o.Problems) == 0 {
			o.Problems = []*nodepb.ImportProblem{importplan.NewProblem(importplan.KindAfterDeletion, "", nil)}
		}
		outcomes = append(outcomes, o)
		return nil
	})
	return outcomes, err
}

// removeUnusedPlan deletes a plan that could not be opened or finished. It reports false while the import is being planned.
func (t *task) removeUnusedPlan() (removed bool, _ error) {
	select {
	case t.turn <- struct{}{}:
		defer func() { <-t.turn }()
	default:
		return false, nil
	}
	if t.current().plan != nil {
		return false, nil
	}

	entries, err := os.ReadDir(t.dir)
	if errors.Is(err, os.ErrNotExist) { // it was discarded meanwhile
		return true, nil
	}
	for _, e := range entries {
		if isPlan, _ := filepath.Match(filepath.Base(t.planPath())+"*", e.Name()); isPlan {
			err = errors.Join(err, os.Remove(filepath.Join(t.dir, e.Name())))
		}
	}
	return err == nil, err
}
