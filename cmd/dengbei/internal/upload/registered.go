package upload

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/nodepb"
	reader "dengbei/registry/inspection/delivery"
	"dengbei/registry/intake"
)

const lookupTimeout = 30 * time.Second

// keepRegisteredID describes p as releases up to 0.5 did, if it is registered so. They left the mapping of most forms out, took a
// term code for years, and misread some cells. Only the same description repeats a submission or brings a lost record back.
func (p *Prepared) keepRegisteredID(ctx context.Context, d Request, k Sender) error {
	if k.Centre == nil || len(d.Columns) == 0 && !slices.ContainsFunc(p.Submission.Records, isDescribedByRows) {
		return nil
	}
	former, err := p.asRelease05(ctx, d)
	if err != nil || former == nil {
		return err
	}
	id, err := intake.ID(former)
	if err != nil || id == p.ID {
		return err
	}

	numbers := registeredNumbers(ctx, k.Centre, id)
	if len(numbers) == 0 {
		return nil
	}

	p.Submission, p.ID = former, id
	if k.Note != nil && len(d.Columns) > 0 {
		k.Note("warning: this is registered already without the mapping of --columns; to apply that, submit it with --amends %q", numbers[0])
	}
	return nil
}

// registeredNumbers returns those of a submission, or none if the centre is nil or does not say. Sending reports one that is out of reach.
func registeredNumbers(ctx context.Context, centre nodepb.SubmissionsClient, id digest.Digest) []string {
	if centre == nil {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	known, _ := centre.Show(ctx, &nodepb.ShowSubmissionRequest{Id: id.Hex()})
	return known.GetNumbers()
}

// isDescribedByRows reports a record whose description has what the rows of its catalogue share.
func isDescribedByRows(r intake.Record) bool {
	return strings.HasPrefix(r.Form, reader.FormTable) || strings.HasPrefix(r.Form, reader.FormCatalogue)
}

// asRelease05 returns nil for what those releases have refused.
func (p *Prepared) asRelease05(ctx context.Context, d Request) (*intake.Submission, error) {
	former := *p.Submission
	former.Records = nil
	for i, from := range p.sources {
		tree := reader.Tree{Files: from.Files, Open: from.Open}
		found, err := reader.ReadAsRelease05(ctx, tree, reader.Options{Form: d.Form, Columns: d.Columns, Skim: true})
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", from.Path, err)
		} else if found.Failed() {
			return nil, nil
		}

		r, err := d.describe(i, from, found)
		if err != nil {
			return nil, err
		}
		former.Records = append(former.Records, *r)
	}
	return &former, d.Series.place(&former)
}
