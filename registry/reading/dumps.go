package reading

import (
	"context"
	"io"
	"strings"

	"dengbei/registry/delivery"
	"dengbei/registry/fournature"
	"dengbei/registry/intake"
	"dengbei/registry/internal/dump"
)

// dumpUnchecked is the code for a dump of which nothing shows whether it is whole. It keeps item 2-7 from passing, and holds nothing up.
const dumpUnchecked = "dump_unchecked"

func mayBeDump(r *intake.Record, f intake.File) bool {
	return dump.MayBe(f.Path, f.SizeBytes, len(r.Files) <= dump.FewFiles && !strings.Contains(f.Path, "/"))
}

// addDumps leaves a submission to an officer if one of its files is a dump that has broken off. Unlike a stream it is not refused,
// since it may be all that is left of a database.
func addDumps(ctx context.Context, p *fournature.Package) error {
	var faults []fournature.Fault
	warnings := 0
	for n := range p.Submission.Records {
		r := &p.Submission.Records[n]
		note := func(end dump.End, path string) {
			code, result := dumpFinding(end)
			if result == fournature.Warn {
				warnings++
			}
			if code != "" {
				faults = append(faults, fournature.Fault{Item: "2-7", Finding: finding(&delivery.Fault{Code: code, Path: path}, n, result)})
			}
		}

		d := dumps{record: r, open: func(path string) (io.ReadCloser, error) { return p.Open(n, path) }}
		for _, f := range r.Files {
			if r.Form == delivery.FormStream || !mayBeDump(r, f) || d.joined[f.Path] || warnings == fournature.MaxFindings {
				continue
			}
			note(d.check(ctx, f), f.Path)
			if err := ctx.Err(); err != nil {
				return err
			}
		}
		if path := d.directories.Missing(); path != "" && warnings < fournature.MaxFindings {
			note(dump.Cut, path)
		}
	}

	if len(faults) > 0 {
		tool := fournature.Tool{Name: "dengbei-delivery", Version: version}
		p.Readings = append(p.Readings, fournature.Reading{Tool: tool, Items: []string{"2-7"}, Faults: faults})
	}
	return nil
}

func dumpFinding(end dump.End) (code string, result fournature.Result) {
	switch end {
	case dump.Cut:
		return "dump_cut", fournature.Warn
	case dump.Unknown:
		return "stream_unmarked", fournature.Warn
	case dump.Unchecked:
		return dumpUnchecked, fournature.Open
	}
	return "", fournature.Pass
}

// dumps checks the files of one record.
type dumps struct {
	record      *intake.Record
	open        func(path string) (io.ReadCloser, error)
	directories dump.Directories

	sizes  map[string]int64 // of all files, once a first part was found
	joined map[string]bool  // the parts that were checked with their first one
}

func (d *dumps) check(ctx context.Context, f intake.File) dump.End {
	content, err := d.open(f.Path)
	if err != nil { // item 2-7 reports a missing file
		return dump.None
	}
	defer content.Close()

	end, err := dump.Check(ctx, dump.File{Name: f.Path, SizeBytes: f.SizeBytes, Content: content, Alone: len(d.record.Files) == 1, Directories: &d.directories})
	switch {
	case err != nil && !dump.IsName(f.Path): // item 2-7 reports an unreadable file
		return dump.None
	case end >= dump.Unknown && dump.IsFirstPart(f.Path):
		return d.checkParts(ctx, f.Path, end)
	}
	return end
}

// checkParts judges a file that seems truncated together with those that are named like its further parts. If they do not complete it,
// the result stays the one it had alone.
func (d *dumps) checkParts(ctx context.Context, first string, alone dump.End) dump.End {
	if d.sizes == nil {
		d.sizes, d.joined = map[string]int64{}, map[string]bool{}
		for _, f := range d.record.Files {
			d.sizes[f.Path] = f.SizeBytes
		}
	}

	var parts []dump.Part
	for name := first; d.sizes[name] > 0; name = dump.NextPart(name) {
		parts = append(parts, dump.Part{Name: name, SizeBytes: d.sizes[name]})
		delete(d.sizes, name) // no part is read in two attempts
	}
	if len(parts) < 2 {
		return alone
	}

	end, err := dump.CheckParts(ctx, parts, d.open)
	if err != nil || end >= dump.Unknown {
		return alone
	}
	for _, p := range parts {
		d.joined[p.Name] = true
	}
	if end == dump.None {
		return dump.Unchecked
	}
	return end
}
