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

func mayBeDump(r *intake.Record, f intake.File) bool {
	return dump.MayBe(f.Path, f.SizeBytes, len(r.Files) <= dump.FewFiles && !strings.Contains(f.Path, "/"))
}

// addDumps leaves a submission to an officer if one of its files is a dump that has broken off. Unlike a stream it is not refused,
// since it may be all that is left of a database.
func addDumps(ctx context.Context, p *fournature.Package) error {
	var faults []fournature.Fault
	for n := range p.Submission.Records {
		r := &p.Submission.Records[n]
		warn := func(code, path string) {
			faults = append(faults, fournature.Fault{Item: "2-7", Finding: finding(&delivery.Fault{Code: code, Path: path}, n, fournature.Warn)})
		}

		var directories dump.Directories
		for _, f := range r.Files {
			if r.Form == delivery.FormStream || !mayBeDump(r, f) || len(faults) == fournature.MaxFindings {
				continue
			}

			content, err := p.Open(n, f.Path)
			if err != nil { // item 2-7 reports a missing file
				continue
			}
			if code := dumpFault(ctx, r, f, content, &directories); code != "" {
				warn(code, f.Path)
			}
			if err := ctx.Err(); err != nil {
				return err
			}
		}
		if path := directories.Missing(); path != "" && len(faults) < fournature.MaxFindings {
			warn("dump_cut", path)
		}
	}

	if len(faults) > 0 {
		tool := fournature.Tool{Name: "dengbei-delivery", Version: version}
		p.Readings = append(p.Readings, fournature.Reading{Tool: tool, Items: []string{"2-7"}, Faults: faults})
	}
	return nil
}

// dumpFault closes the content, and returns the code of its fault or "".
func dumpFault(ctx context.Context, r *intake.Record, f intake.File, content io.ReadCloser, directories *dump.Directories) string {
	defer content.Close()

	switch end, err := dump.Check(ctx, dump.File{Name: f.Path, SizeBytes: f.SizeBytes, Content: content, Alone: len(r.Files) == 1, Directories: directories}); {
	case err != nil && !dump.IsName(f.Path): // item 2-7 reports an unreadable file
	case end == dump.Cut:
		return "dump_cut"
	case end == dump.Unknown:
		return "stream_unmarked"
	}
	return ""
}
