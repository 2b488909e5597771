package ingest

import (
	"context"
	"slices"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/holdings/filelist"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
)

// gatherCodes has an inspection of p note the archival codes of the items inside each record, as far as all together are of a sane size.
func gatherCodes(p *fournature.Package) [][]string {
	left := 64 << 20 // bytes: codes of some million items
	codes, items := make([][]string, len(p.Submission.Records)), p.Items
	p.Items = func(record int, visit func(fournature.Described) error) error {
		return items(record, func(o fournature.Described) error {
			for _, code := range fournature.ArchivalCodes(o.Elements) {
				if left -= len(code); left >= 0 {
					codes[record] = append(codes[record], code)
				}
			}
			return visit(o)
		})
	}
	return codes
}

// keepCodes stores what was gathered where it becomes part of the records.
func (d *Pipeline) keepCodes(id digest.Digest, codes [][]string) error {
	for record := range codes {
		if len(codes[record]) == 0 {
			continue
		}
		slices.Sort(codes[record])
		if err := d.quarantine.PutCodes(id, record, slices.Compact(codes[record])); err != nil {
			return err
		}
	}
	return nil
}

// codesAgain stores the codes of a submission that is not inspected again, for its records were registered before.
func (d *Pipeline) codesAgain(ctx context.Context, id digest.Digest, sub *intake.Submission) error {
	ctx, cancel := context.WithTimeout(ctx, filelist.CodesTime)
	defer cancel()
	p, codes, err := d.read(ctx, id, sub)
	for record := range sub.Records {
		if err == nil {
			err = p.Items(record, func(fournature.Described) error { return ctx.Err() })
		}
	}
	if err != nil {
		return err
	}
	return d.keepCodes(id, codes)
}
