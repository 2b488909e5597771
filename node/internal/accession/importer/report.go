package importer

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"dengbei/node/internal/accession/importreport"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/papers/reconciliation"
)

// Report implements [nodepb.ImportsServer]. A run stands still meanwhile.
func (s Server) Report(ctx context.Context, req *nodepb.ImportRequest) (*nodepb.ImportReport, error) {
	t, err := s.find(ctx, req.GetId())
	if err != nil {
		return nil, err
	}
	if p := t.current(); !p.planned() && p.Outcome.Final == nil {
		return nil, p.errNoPlan()
	}

	defer s.wake()
	reply := &nodepb.ImportReport{}
	err = t.hold(ctx, func() (err error) {
		if reply.Signed, err = s.report(ctx, t); err != nil {
			return err
		}
		return t.update(func(st *state) { st.Outcome.Reported = true })
	})
	return reply, err
}

func (s *Service) signer() importreport.Signer {
	return importreport.Signer{Centre: s.c.Node.Centre, Keys: s.c.Keys, Ledger: s.c.Ledger, Lists: s.c.Lists}
}

// report returns the stored report of a finished import. Otherwise it signs one of the present state, and stores that if it is final.
func (s *Service) report(ctx context.Context, t *task) ([]byte, error) {
	if stored, err := s.storedReport(ctx, t); stored != nil || err != nil {
		return stored, err
	}
	signed, err := s.signReport(ctx, t)
	if err != nil {
		return nil, err
	}
	return signed, s.storeReport(ctx, t, signed)
}

// storeReport keeps the report for the job while the registry cannot take it.
func (s *Service) storeReport(ctx context.Context, t *task, signed []byte) error {
	finish, status := t.current().finish(), s.status(t)
	if finish == "" {
		return nil
	}

	var waiting []byte
	switch err := s.signer().Store(ctx, status, signed); {
	case ledger.Waits(err):
		waiting = signed
	case errors.Is(err, registry.ErrTooLarge):
		s.c.Log.Warn("the report of an import is too large for the registry, and needs the plan", "import", t.id)
	case err != nil:
		return err
	}
	t.note(func(p *progress) { p.reported = reportedFinish{finish, waiting} })
	return nil
}

// storedReport returns nil while a record of the import is lost, since staff rely on the report when they remove the source.
func (s *Service) storedReport(ctx context.Context, t *task) ([]byte, error) {
	status := s.status(t)
	if status.GetState() != "done" {
		return nil, nil
	}
	if lost, err := s.hasLostRecords(ctx, t); lost || err != nil {
		return nil, err
	}
	return s.signer().Stored(status)
}

// finish names an end of a run, with the answers since. It is empty for an import that has not finished, or has no plan.
func (p progress) finish() string {
	if !p.approved() || p.takingOver() || p.Outcome.EndedAt.IsZero() || waiting(p.plan.Summary()) > 0 {
		return ""
	}
	return fmt.Sprint(p.Outcome.EndedAt.UnixMilli(), " ", totalsOf(p.plan.Summary()))
}

// reportedFinish is the last [progress.finish] for which a report was made or found.
type reportedFinish struct {
	finish  string
	waiting []byte // that report, until the registry has it
}

// storeReports registers the report of each import that has finished, before later corrections and disposals change what it counts.
func (s *Service) storeReports(ctx context.Context) error {
	if s.c.Restricted() {
		return nil
	}

	isDue := func(p progress) bool {
		finish := p.finish()
		return finish != "" && (finish != p.reported.finish || p.reported.waiting != nil)
	}
	return s.each(ctx, isDue, func(ctx context.Context, t *task) error {
		now := t.current()
		if now.finish() == now.reported.finish {
			return s.storeReport(ctx, t, now.reported.waiting)
		}

		if stored, err := s.storedReport(ctx, t); err != nil {
			return err
		} else if stored != nil {
			t.note(func(p *progress) { p.reported = reportedFinish{finish: now.finish()} })
			return nil
		}
		if _, err := s.report(ctx, t); !ledger.Waits(err) {
			return err
		}
		return nil
	})
}

func (s *Service) signReport(ctx context.Context, t *task) ([]byte, error) {
	p := t.current()
	if !p.planned() {
		return nil, p.errNoPlan()
	}
	if err := s.newRun(t).reconcile(ctx); err != nil {
		return nil, err
	}
	records, err := s.index.recordsOf(t.id)
	if err != nil {
		return nil, err
	}
	f := importreport.Figures{Status: s.status(t), Problems: p.plan.Problems, Item: p.plan.Item}
	if f.Groups, err = p.plan.Groups(); err != nil {
		return nil, err
	}
	if f.Records, err = p.plan.Records(); err != nil {
		return nil, err
	}
	for _, rec := range records {
		f.Records = append(f.Records, rec.GetNumber())
	}
	f.Records = slices.DeleteFunc(f.Records, func(number string) bool { return s.c.Losses.Has(number) })
	err = p.plan.Catalogues(func(path string, sum []byte) {
		f.Catalogues = append(f.Catalogues, reconciliation.Catalogue{Path: path, SHA256: fmt.Sprintf("%x", sum)})
	})
	if err != nil {
		return nil, err
	}
	return s.signer().Sign(ctx, f)
}
