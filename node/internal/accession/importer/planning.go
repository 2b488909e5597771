package importer

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/accession/importplan"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry/item"
)

// PlanAll makes the plans that are lacking or damaged, and those that may count records which a recovery of the network has lost.
func (s *Service) PlanAll(ctx context.Context) error {
	for _, t := range s.all() {
		epoch, err := epochOf(s.c.Ledger.State())
		if p := t.current(); err == nil && p.planned() && (s.mayCountLost(ctx, t, epoch) || s.planDamaged(p)) {
			if err := t.replan(func(*state) {}); err != nil {
				return err
			}
		}
	}

	var err error
	if !s.c.Restricted() {
		err = s.excludeAll(ctx)
	}
	return errors.Join(err, s.each(ctx, progress.unplanned, s.planDue))
}

// mayCountLost reports whether a plan is older than the last recovery of the network. A stored report has followed all its records
// in the log, so a registry that has it has lost none of them.
func (s *Service) mayCountLost(ctx context.Context, t *task, epoch int64) bool {
	if t.current().Outcome.Epoch >= epoch {
		return false
	}
	stored, err := s.storedReport(ctx, t)
	if err != nil || stored == nil {
		return true
	}
	return t.update(func(st *state) { st.Outcome.Epoch = epoch }) != nil
}

// planDamaged reports and logs that a plan has met damage since it was opened.
func (s *Service) planDamaged(p progress) bool {
	damage := p.plan.Damage()
	if damage != nil {
		s.c.Log.Warn("the plan of an import is made again", "import", p.ID, "err", damage)
	}
	return damage != nil
}

// plan makes the plan of an import. An unattended one is tried until it succeeds.
func (s *Service) plan(ctx context.Context, t *task) error {
	if err := s.catchUp(ctx); err != nil { // it reads the earlier plan
		return err
	}
	if err := t.closePlan(); err != nil {
		return err
	}
	if err := s.index.addFingerprints(ctx, s.holdIfMissed); err != nil {
		return err
	}
	t.note(func(p *progress) { p.waits = false })
	began := time.Now()
	result, err := s.build(ctx, t)
	switch {
	case err == nil && t.current().wouldReopen(result):
		return t.stayFinished(ctx)
	case err == nil:
		defer s.wake()
		return t.updateFor(ctx, func(st *state) {
			// An import whose plan was only lost has still ended, and its report is still signed.
			if t.now.plan.Digest() == st.Approval.Plan {
				result.ending = st.Outcome.ending
			}
			st.PlannedAt, st.Outcome = began, result
		})
	case t.current().Outcome.Final != nil && !ledger.Unavailable(err): // as when only the catalogue is gone
		s.c.Log.Debug("a finished import stays without a plan", "import", t.id, "err", err)
		return nil
	case t.current().unattended(), errors.Is(err, errOutdated):
		return err
	case ledger.Unavailable(err): // staff have nothing to correct
		return err
	}
	return t.updateFor(ctx, func(st *state) { st.Outcome.Failure = message.Of(err) })
}

func (s *Service) build(ctx context.Context, t *task) (o outcome, err error) {
	if err := os.RemoveAll(t.planPath()); err != nil { // the new one needs its room
		return o, err
	}
	if o.Epoch, err = epochOf(s.c.Ledger.State()); err != nil {
		return o, err
	}
	settings := t.current().Settings
	source, err := s.openSource(ctx, settings)
	if err != nil {
		return o, err
	}
	defer source.Close()
	count := func(total *nodepb.ImportCount) { t.note(func(p *progress) { p.counted = total }) }
	registered, err := s.standingsOf(ctx, t)
	if err != nil {
		return o, err
	}
	if err := importplan.Build(ctx, t.planPath(), source, settings, registered, count); err != nil {
		return o, err
	}
	plan, err := importplan.Open(t.planPath())
	if err != nil {
		return o, err
	}
	t.note(func(p *progress) { p.plan = plan })
	if err := s.excludeOpen(ctx, t); err != nil {
		return o, err
	}
	if o.Classified, err = s.reportClassified(plan); err != nil {
		return o, err
	}
	if err := s.compareNewer(ctx, t, plan, source); err != nil {
		return o, err
	}
	if err := s.forecast(ctx, t, plan, source); err != nil {
		return o, err
	}
	if o.Changes, o.NewChanges, err = s.countChanges(plan); err != nil {
		return o, err
	}
	if err := s.noteVerified(t, plan); err != nil {
		return o, err
	}
	o.ReadRate, err = readRate(ctx, plan, source)
	return o, err
}

func (s *Service) openSource(ctx context.Context, settings *nodepb.ImportSettings) (*importplan.Source, error) {
	cfg := s.c.Node.Current()
	hadFiles := func(t *task) bool {
		p := t.current()
		return p.Settings.GetFolder() == settings.GetFolder() && p.planned() && p.plan.Summary().GetSums().GetTotal().GetFiles() > 0
	}
	if settings.GetWithoutFiles() && slices.ContainsFunc(s.all(), hadFiles) { // if it is empty now, it is not mounted
		return importplan.OpenSource(ctx, &cfg, settings.GetFolder())
	}
	return importplan.OpenSourceOf(ctx, &cfg, settings)
}

// recordsToPurge returns, by record, the first classified row whose item or files it has.
func recordsToPurge(plan *importplan.Plan) (map[string]*nodepb.ImportProblem, error) {
	rows := map[string]*nodepb.ImportProblem{}
	return rows, eachProblem(plan, &nodepb.ListImportProblemsRequest{Kind: importplan.KindClassified}, func(p *nodepb.ImportProblem) {
		if p.GetRecord() != "" && rows[p.GetRecord()] == nil && paramOf(p, exclusionParam) == "" {
			rows[p.GetRecord()] = p
		}
	})
}

// reportClassified returns the numbers of those records, and raises an alarm for each that is not blocked.
func (s *Service) reportClassified(plan *importplan.Plan) ([]string, error) {
	rows, err := recordsToPurge(plan)
	numbers := slices.Sorted(maps.Keys(rows))
	for _, number := range numbers {
		if rec, err := s.c.Ledger.State().RecordByNumber(number); err != nil || rec.GetBlockedAtMillis() == 0 {
			s.c.Incidents.Raise(alarm.Classified, message.New("about.record", "record", number),
				message.New("imports.now_classified", "n", fmt.Sprint(rows[number].GetRow()), "path", rows[number].GetCatalogue(), "record", number))
		}
	}
	return numbers, err
}

func eachProblem(plan *importplan.Plan, req *nodepb.ListImportProblemsRequest, visit func(*nodepb.ImportProblem)) error {
	for req.PageSize = 2000; ; {
		page, err := plan.Problems(req)
		for _, p := range page.GetProblems() {
			visit(p)
		}
		if req.PageToken = page.GetNextPageToken(); err != nil || req.GetPageToken() == "" {
			return err
		}
	}
}

// compareNewer compares the content of the registered items whose files may have been replaced. The index keeps which are the same, so
// the next plan does not read them again.
func (s *Service) compareNewer(ctx context.Context, t *task, plan *importplan.Plan, source *importplan.Source) error {
	for {
		items, err := plan.Newer(10_000)
		if err != nil || len(items) == 0 {
			return err
		}
		byRecord := map[string][]*importplan.Item{}
		for _, it := range items {
			byRecord[it.Record] = append(byRecord[it.Record], it)
		}

		for number, items := range byRecord {
			outcomes, err := s.compareInRecord(ctx, t, plan, source, number, items)
			if err != nil {
				return err
			}
			if err := plan.Settle(outcomes); err != nil {
				return err
			}
		}
	}
}

func (s *Service) compareInRecord(ctx context.Context, t *task, plan *importplan.Plan, source *importplan.Source, number string,
	items []*importplan.Item) (outcomes []importplan.Outcome, _ error) {
	list, err := s.readList(ctx, number)
	if err != nil {
		return nil, err
	}
	ordinals := map[importplan.Key]int{}
	for i, v := range list.All() {
		key, _ := importplan.Identify(v.First)
		ordinals[key] = i + 1
	}

	var same []comparison
	for _, it := range items {
		key := it.Key
		if ordinals[key] == 0 { // its record was blocked or lost since the build
			return nil, errOutdated
		}
		c := comparison{key: key, at: time.Now().Add(-time.Second)} // the clock of a file system lags
		differing, err := firstDiffering(ctx, t, source, list.VersionsAt(ordinals[key]).NewestFiles(), &c.times)
		if err != nil {
			return nil, err
		}

		var why *message.Message
		if differing > 0 {
			why = message.New("imports.file_differs", "file", strconv.Itoa(differing))
		} else {
			same = append(same, c)
		}
		o, err := plan.Compared(it, list, ordinals[key], why)
		if err != nil {
			return nil, err
		}
		outcomes = append(outcomes, o)
	}
	return outcomes, s.index.putComparisons(same)
}

// firstDiffering reads files at the import's rate, and adds them to times. It returns the place of the first that differs or cannot be
// read, from 1, or else 0.
func firstDiffering(ctx context.Context, t *task, source *importplan.Source, files []item.File, times *importplan.Times) (int, error) {
	pace := &pacer{t: t, anyTime: true}
	for i, registered := range files {
		sum := digest.SHA256.New()
		modTime, err := pace.read(ctx, source, importplan.File{Path: registered.Path, SizeBytes: registered.SizeBytes}, sum)
		if err != nil && !isFileError(err) {
			return 0, err
		}
		times.Add(registered.Path, modTime.UnixNano())
		if err != nil || digest.FromHash(digest.SHA256, sum).Hex() != registered.SHA256 {
			return i + 1, nil
		}
	}
	return 0, nil
}
