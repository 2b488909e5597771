package filelist

import (
	"bytes"
	"cmp"
	"context"
	"strings"

	"dengbei/registry/catalogue"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/registrypb"
)

// UnknownFormat is the ID of what no signature fits.
const UnknownFormat = "unknown"

// inspected knows the formats that the files of records were recognised as when these were registered. One report is about all records of a
// submission, which follow each other, so the last one is kept.
type inspected struct {
	lists    *Lists
	report   []byte // its digest
	byRecord map[int][]catalogue.Format
	err      error
}

// formats returns the formats of a record's files, each once.
func (i *inspected) formats(ctx context.Context, rec *registrypb.Record) ([]catalogue.Format, error) {
	if !bytes.Equal(i.report, rec.GetContent().GetReport()) {
		i.report, i.byRecord, i.err = rec.GetContent().GetReport(), nil, nil
		var report *fournature.Report
		text, err := i.lists.repos.InspectionReport(ctx, rec)
		if err == nil {
			report, err = fournature.ParseReport(text)
		}
		if i.err = err; err == nil {
			i.byRecord = formatsOf(report)
		}
	}
	return i.byRecord[int(rec.GetOrdinal())], i.err
}

// formatsOf returns the formats that a report names, by record.
func formatsOf(report *fournature.Report) map[int][]catalogue.Format {
	type place struct {
		record int
		id     string
	}
	seen, out := map[place]bool{}, map[int][]catalogue.Format{}
	for i := range report.Files {
		f := &report.Files[i]
		format := catalogue.Format{ID: cmp.Or(f.ID, UnknownFormat), Name: strings.TrimSpace(f.Name + " " + f.Version)}
		if at := (place{f.Record, format.ID}); f.Size > 0 && !seen[at] {
			seen[at], out[f.Record] = true, append(out[f.Record], format)
		}
	}
	return out
}
