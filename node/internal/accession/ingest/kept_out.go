package ingest

import (
	"context"
	"io"
	"slices"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/accession/exclusion"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
)

// keptOut returns the files of a unit's delivery that the centre has blocked, purged, refused or confirmed as classified. An import compares its own.
func (d *Pipeline) keptOut(ctx context.Context, id digest.Digest, sub *intake.Submission) ([]fournature.KeptOutFile, error) {
	if d.exclusions == nil || recordinfo.IsImport(sub.Batch) || recordinfo.IsOwnConversion(sub) || recordinfo.IsRemainder(sub.Batch) {
		return nil, nil
	}
	return d.exclusions.InDelivery(ctx, sub, d.opener(id))
}

func keptOutQuestions(report *fournature.Report) []fournature.Question {
	if report == nil {
		return nil
	}
	return slices.DeleteFunc(report.Questions(), func(q fournature.Question) bool { return !q.KeptOut() })
}

// checkKeptOut refuses the acceptance of a file that was kept out to the officer who has cleared it, and to all if the report lacks it.
func (d *Pipeline) checkKeptOut(ctx context.Context, a *acceptance) error {
	files, err := d.keptOut(ctx, a.id, a.sub)
	if err != nil || len(files) == 0 {
		return err
	}

	asked := map[fournature.KeptOutFile]bool{}
	for _, q := range keptOutQuestions(a.report()) {
		if q.Answer != nil && q.Answer.Officer == a.officer {
			return message.New("decision.kept_out_alone").Wrap(rpc.ErrState)
		}
		asked[fournature.KeptOutFile{Record: q.Record, Path: q.Path}] = true
		asked[fournature.KeptOutFile{Record: q.Record, Path: q.Path, Item: q.Params["item"]}] = true // it may have been named since
	}

	for _, f := range files {
		named := func(found fournature.Finding) bool { return found.Code == "content_refused" && found.Path == f.Path }
		if f.Refused && !a.wasTold(named) || !f.Refused && !asked[fournature.KeptOutFile{Record: f.Record, Path: f.Path, Item: f.Item}] {
			return d.outdated(a.id, message.New("decision.kept_out_since"))
		}
	}
	return nil
}

// checkOwnAnswer refuses to clear a file that is known as classified with a whole check, or together with a question about anything else.
func checkOwnAnswer(report *fournature.Report, req *nodepb.ConfirmRequest) error {
	chosen := map[string]bool{}
	for _, id := range req.GetFindings() {
		chosen[id] = true
	}

	var known *fournature.Question
	decisions := map[string]bool{}
	for _, q := range report.Questions() {
		withCheck := q.Item == req.GetItem() && q.Answer == nil
		if !withCheck && !chosen[q.ID] {
			continue
		}
		if decisions[q.Classified()] = true; q.Classified() != "" {
			known = &q
		}
	}

	if known != nil && (req.GetItem() != "" || len(decisions) > 1) {
		return message.New("decision.own_answer", "path", known.Path, "id", known.ID).Wrap(rpc.ErrState)
	}
	return nil
}

// stillScreened refuses an imported record that may have a file which was excluded after the import compared it.
func (d *Pipeline) stillScreened(ctx context.Context, id digest.Digest, sub *intake.Submission, screened uint64) error {
	if now, err := d.exclusions.Revision(ctx); err != nil || now == screened {
		return err
	}

	files, err := d.exclusions.InDelivery(ctx, sub, d.opener(id))
	if err == nil && len(files) > 0 {
		return message.New("decision.kept_out_since").Wrap(rpc.ErrState)
	}
	return err
}

func (d *Pipeline) opener(id digest.Digest) exclusion.Opener {
	return func(record int, path string) (io.ReadCloser, error) { return d.quarantine.Open(id, record, path) }
}
