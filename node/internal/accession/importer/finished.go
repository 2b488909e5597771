package importer

import (
	"context"
	"errors"
	"os"
	"slices"
	"strconv"
	"strings"

	"dengbei/node/nodepb"
	"dengbei/node/status/message"
	"dengbei/registry/registrypb"
)

// final is what a recovery keeps of the plan of a finished import, whose source may be long gone.
type final struct {
	Sums     *nodepb.ImportSums           `json:"sums"`
	Records  uint64                       `json:"records,omitempty"`
	Problems []*nodepb.ImportProblemCount `json:"problems,omitempty"`

	SourceChanged bool `json:"source_changed,omitempty"` // it no longer gives the approved plan
}

var errEndedEarlier = message.New("imports.ended_earlier")

// finalFigures returns nil for an import that has not ended.
func (p progress) finalFigures() *final {
	if !p.planned() || p.Outcome.EndedAt.IsZero() {
		return p.Outcome.Final
	}
	v := p.plan.Summary()
	return &final{Sums: v.GetSums(), Records: v.GetRecords(), Problems: v.GetProblems()}
}

// finalOfTotals reads [totalsOf], which is all that a profile of release 0.5 has.
func finalOfTotals(totals string) *final {
	first, problems, _ := strings.Cut(totals, " ")
	items, err := strconv.ParseUint(first, 10, 64)
	if err != nil {
		return nil
	}

	f := &final{Sums: &nodepb.ImportSums{Total: &nodepb.ImportCount{Items: items}, Registered: &nodepb.ImportCount{Items: items}}}
	for problem := range strings.FieldsSeq(problems) {
		kind, number, _ := strings.Cut(problem, ":")
		if count, err := strconv.ParseUint(number, 10, 64); err == nil {
			f.Problems = append(f.Problems, &nodepb.ImportProblemCount{Kind: kind, Count: count})
		}
	}
	return f
}

// planDue makes a plan. A finished import wants one only for its list of problems, so a source that is gone is no failure.
func (s *Service) planDue(ctx context.Context, t *task) error {
	kept := t.current().Outcome.Final
	if kept == nil {
		return s.plan(ctx, t)
	}

	lost, err := s.hasLostRecords(ctx, t)
	if err != nil {
		return err
	}
	if lost || kept.Sums.GetWaiting().GetItems() > 0 {
		if err := t.updateFor(ctx, func(st *state) { st.Outcome.Final = nil }); err != nil {
			return err
		}
		return s.plan(ctx, t)
	}

	if kept.SourceChanged || !s.hasSource(ctx, t) {
		return nil
	}
	return s.plan(ctx, t)
}

func (s *Service) hasSource(ctx context.Context, t *task) bool {
	source, err := s.openSource(ctx, t.current().Settings)
	return err == nil && source.Close() == nil
}

// hasLostRecords reports whether the source is needed to bring back a record that nobody has given up.
func (s *Service) hasLostRecords(ctx context.Context, t *task) (bool, error) {
	if lost, err := s.c.Losses.Records(); err != nil || len(lost) == 0 {
		return false, err
	}
	if err := s.index.catchUp(ctx); err != nil {
		return false, err
	}

	records, err := s.index.recordsOf(t.id)
	return slices.ContainsFunc(records, func(rec *registrypb.Record) bool { return s.c.Losses.Of(rec) && rec.GetGivenUpAtMillis() == 0 }), err
}

// wouldReopen reports whether a new plan that nobody has asked for would make a finished import wait for approval, or set items aside
// that were corrected or destroyed since. That is wanted only if it has found classified rows, or if release 0.4 has made the approved
// one, whose items are still to be verified.
func (p progress) wouldReopen(built outcome) bool {
	kept := p.Outcome.Final
	if kept == nil || len(built.Classified) > 0 || isOldDigest(p.Approval.Plan) {
		return false
	}

	countsFewer := p.plan.Summary().GetSums().GetRegistered().GetItems() < kept.Sums.GetRegistered().GetItems()
	return p.plan.Digest() != p.Approval.Plan || countsFewer
}

// stayFinished drops such a plan.
func (t *task) stayFinished(ctx context.Context) error {
	if err := errors.Join(t.closePlan(), os.RemoveAll(t.planPath())); err != nil {
		return err
	}
	return t.updateFor(ctx, func(st *state) {
		kept := *st.Outcome.Final
		kept.SourceChanged, st.Outcome.Final = true, &kept
	})
}
