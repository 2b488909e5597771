package ingest

import (
	"context"
	"errors"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/holdings/filelist"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/status/message"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// A system that has missed an answer sends its case again, often with a new note or time. That must not get a second certificate unseen.

// repeatedCases returns the questions for the inspection. Those that cannot be found now are found at the acceptance.
func (d *Pipeline) repeatedCases(ctx context.Context, id digest.Digest, sub *intake.Submission) (all []fournature.ContinuedItem) {
	repeated, _ := d.files.RepeatedCases(ctx, id, sub, d.caseOf)
	for _, c := range repeated {
		all = append(all, fournature.ContinuedItem{Record: c.Record, Path: c.Path, Item: c.Holder.String(), Code: fournature.CodeCaseRepeated})
	}
	return all
}

// checkCases lets a repeated case pass only with an officer's answer. d.acceptingCases is held.
func (d *Pipeline) checkCases(ctx context.Context, a *acceptance) error {
	repeated, err := d.files.RepeatedCases(ctx, a.id, a.sub, d.caseOf)
	if a.officer != "" && errors.Is(err, filelist.ErrCodesIncomplete) { // her work does not wait for a rebuild
		err = nil
	}

	for _, c := range repeated {
		isQuestion := func(f fournature.Finding) bool { return f.Code == fournature.CodeCaseRepeated && f.Path == c.Path }
		if a.officer == "" || !a.wasAsked(isQuestion) {
			return d.outdated(a.id, message.New("decision.case_since", "other", c.Holder.String()))
		}
	}
	return err
}

func (d *Pipeline) caseOf(rec *registrypb.Record) string {
	part, _ := recordinfo.OpenCase(d.keys, rec) // most records are of no case
	return part.Case
}
