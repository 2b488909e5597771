package ingest

import (
	"context"
	"io"
	"slices"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/message"
	"dengbei/node/rpc"
	"dengbei/registry/fournature"
	"dengbei/registry/intake"
)

// keptOut returns the files of a unit's delivery that the centre has purged or confirmed as classified. An import compares its own.
func (d *Pipeline) keptOut(ctx context.Context, id digest.Digest, sub *intake.Submission) ([]fournature.KeptOutFile, error) {
	if d.exclusions == nil || recordinfo.IsImport(sub.Batch) || isOwnConversion(sub) {
		return nil, nil
	}
	return d.exclusions.InDelivery(ctx, sub, func(record int, path string) (io.ReadCloser, error) { return d.quarantine.Open(id, record, path) })
}

func keptOutQuestions(report *fournature.Report) []fournature.Question {
	if report == nil {
		return nil
	}
	return slices.DeleteFunc(report.Questions(), func(q fournature.Question) bool { return !q.KeptOut() })
}

// mayLetIn refuses the acceptance of a file that was kept out to the officer who has cleared it. It has a submission inspected anew
// if one of its files was purged since its inspection.
func (d *Pipeline) mayLetIn(id digest.Digest, officer identity.Subject) error {
	if s, _ := d.quarantine.Summary(id); s.Phase != intake.Inspected {
		return nil // the verdict says what is wrong
	}
	sub, _, err := d.quarantine.Submission(id)
	if err != nil {
		return err
	}
	if err := recordinfo.NotOwnScan(sub, officer); err != nil {
		return err
	}

	if err := d.amendments.MayAccept(sub, officer); err != nil {
		return err
	}

	ctx, cancel := context.WithTimeout(context.Background(), d.timeFor(sub))
	defer cancel()
	files, err := d.keptOut(ctx, id, sub)
	if err != nil || len(files) == 0 {
		return err
	}

	asked := map[fournature.KeptOutFile]bool{}
	for _, q := range keptOutQuestions(d.storedReport(id)) {
		if q.Answer != nil && q.Answer.Officer == officer.String() {
			return message.New("decision.kept_out_alone").Wrap(rpc.ErrState)
		}
		asked[fournature.KeptOutFile{Record: q.Record, Path: q.Path}] = true
	}
	if !slices.ContainsFunc(files, func(f fournature.KeptOutFile) bool {
		return !asked[fournature.KeptOutFile{Record: f.Record, Path: f.Path}]
	}) {
		return nil
	}

	err = d.SetState(id, func(s *intake.State) error {
		if s.Phase == intake.Inspected {
			s.Phase, s.Report, s.Inspection, s.OfficerOnly = intake.Received, digest.Digest{}, "", true
		}
		return nil
	})
	if err != nil {
		return err
	}
	return message.New("decision.kept_out_since").Wrap(rpc.ErrState)
}
