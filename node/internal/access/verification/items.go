package verification

import (
	"context"
	"slices"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/registry/certificate"
	"dengbei/registry/registrypb"
)

// nameFor adds a record that has a file to the finding about it. If the file stands otherwise than its record, the finding names its item
// instead, with a standing of its own: every released verifier then comes to the right answer.
func (f *Findings) nameFor(ctx context.Context, finding *certificate.Finding, rec *registrypb.Record, file digest.Digest) error {
	number, err := f.name(rec)
	if err != nil {
		return err
	}

	if _, read := f.standings[rec.GetSeq()]; !read {
		standings, err := f.service.c.Lists.FileStandings(ctx, rec)
		if err != nil && !itemlist.IsGone(err) { // of a lost record the report says that
			f.Report.Unread = max(f.Report.Unread, 1)
			return ctx.Err()
		}
		if f.standings == nil {
			f.standings = map[uint64]map[string]itemlist.FileStanding{}
		}
		f.standings[rec.GetSeq()] = standings
	}

	if x, differs := f.standings[rec.GetSeq()][file.Hex()]; differs {
		number = f.nameItem(number, x)
	}
	finding.Numbers = append(finding.Numbers, number)
	return nil
}

// nameItem adds an item to the report, with the position and the commitment of its record, and returns its ID.
func (f *Findings) nameItem(record string, x itemlist.FileStanding) string {
	at := func(number string) int {
		return slices.IndexFunc(f.Report.Records, func(r certificate.ReportedRecord) bool { return r.Number == number })
	}
	if at(x.Item.String()) >= 0 {
		return x.Item.String()
	}

	entry := f.Report.Records[at(record)]
	entry.Number, entry.Standing, entry.EndedAt = x.Item.String(), certificate.InForce, time.Time{}
	if x.Ended.Reason != recordinfo.InForce {
		entry.Standing, entry.EndedAt = reported[x.Ended.Reason], time.UnixMilli(x.Ended.AtMillis)
	}
	f.Report.Records = append(f.Report.Records, entry)
	return entry.Number
}
