package importer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/alarm"
	"dengbei/node/internal/accession/importplan"
	"dengbei/node/message"
	"dengbei/node/nodepb"
	"dengbei/registry/item"
)

// PlanAll makes the plans that are lacking or damaged, and those that may count records which a recovery of the network has lost.
func (s *Service) PlanAll(ctx context.Context) error {
	for _, t := range s.all() {
		epoch, err := epochOf(s.c.Ledger.State())
		if p := t.current(); err == nil && p.planned() && (p.Outcome.Epoch < epoch || s.planDamaged(p)) {
			if err := t.replan(func(*state) {}); err != nil {
				return err
			}
		}
	}

	var err error
	if !s.c.Ledger.Replaying() && !s.c.Restricted() {
		err = s.excludeAll(ctx)
	}
	return errors.Join(err, s.each(ctx, progress.unplanned, s.plan))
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
	if err := s.index.addFingerprints(ctx); err != nil {
		return err
	}
	t.note(func(p *progress) { p.waits = false })
	began := time.Now()
	result, err := s.build(ctx, t)
	switch {
	case err == nil:
		defer s.wake()
		return t.updateFor(ctx, func(st *state) {
			// An import whose plan was only lost has still ended, and its report is still signed.
			if t.now.plan.Digest() == st.Approval.Plan {
				result.ending = st.Outcome.ending
			}
			st.PlannedAt, st.Outcome = began, result
		})
	case t.current().unattended(), errors.Is(err, errOutdated):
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
	registered, err := s.standingsOf(t)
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
	if err := s.reportClassified(plan); err != nil {
		return o, err
	}
	if err := s.compareNewer(ctx, t, plan, source); err != nil {
		return o, err
	}
	o.ReadRate, err = readRate(ctx, plan, source)
	return o, err
}

func (s *Service) openSource(ctx context.Context, settings *nodepb.ImportSettings) (*importplan.Source, error) {
	cfg := s.c.Node.Current()
	return importplan.OpenSource(ctx, &cfg, settings.GetFolder())
}

// reportClassified raises an alarm for each record in force that has an item whose row has a secrecy level now.
func (s *Service) reportClassified(plan *importplan.Plan) error {
	req, told := &nodepb.ListImportProblemsRequest{Kind: importplan.KindClassified}, map[string]bool{"": true}
	return eachProblem(plan, req, func(p *nodepb.ImportProblem) {
		if told[p.GetRecord()] || paramOf(p, exclusionParam) != "" {
			return
		}
		told[p.GetRecord()] = true
		if rec, err := s.c.Ledger.State().RecordByNumber(p.GetRecord()); err != nil || rec.GetBlockedAtMillis() == 0 {
			s.c.Incidents.Raise(alarm.Classified, message.New("about.record", "record", p.GetRecord()),
				message.New("imports.now_classified", "n", fmt.Sprint(p.GetRow()), "path", p.GetCatalogue(), "record", p.GetRecord()))
		}
	})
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

// compareNewer compares the content of the registered items that have a file which is newer than their registration.
func (s *Service) compareNewer(ctx context.Context, t *task, plan *importplan.Plan, source *importplan.Source) error {
	for {
		items, err := plan.Newer(10_000)
		if err != nil || len(items) == 0 {
			return err
		}
		outcomes, byRecord := []importplan.Outcome{}, map[string][]importplan.Key{}
		for _, it := range items {
			byRecord[it.Record] = append(byRecord[it.Record], it.Key)
		}
		for number, keys := range byRecord {
			files, err := s.registeredFiles(ctx, number)
			if err != nil {
				return err
			}
			for _, key := range keys {
				o := importplan.Outcome{Key: key, State: importplan.Done, Record: number}
				if same, err := sameContent(ctx, t, source, files[key]); err != nil {
					return err
				} else if !same {
					o = setAsideFor(key, importplan.KindChanged, number, message.New("imports.content_changed"))
				}
				outcomes = append(outcomes, o)
			}
		}
		if err := plan.Settle(outcomes); err != nil {
			return err
		}
	}
}

func (s *Service) registeredFiles(ctx context.Context, number string) (map[importplan.Key][]item.File, error) {
	rec, err := s.c.Ledger.State().RecordByNumber(number)
	if err != nil {
		return nil, err
	}
	files := map[importplan.Key][]item.File{}
	return files, s.c.Lists.Each(ctx, rec, func(_ item.ID, it *item.Item) error {
		key, _ := importplan.Identify(it)
		files[key] = it.Files
		return nil
	})
}

// sameContent reads files at the import's rate. One that cannot be read is not the same.
func sameContent(ctx context.Context, t *task, source *importplan.Source, files []item.File) (bool, error) {
	pace := &pacer{t: t, anyTime: true}
	for _, registered := range files {
		sum := digest.SHA256.New()
		f, err := pace.open(ctx, source, importplan.File{Path: registered.Path, SizeBytes: registered.SizeBytes})
		if err == nil {
			_, err = io.Copy(sum, f)
			f.Close()
		}
		if _, faulty := errors.AsType[*fileError](err); err != nil && !faulty {
			return false, err
		}
		if err != nil || digest.FromHash(digest.SHA256, sum).Hex() != registered.SHA256 {
			return false, nil
		}
	}
	return true, nil
}
