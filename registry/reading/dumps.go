package reading

import (
	"context"
	"io"
	"regexp"
	"strings"

	"dengbei/registry/delivery"
	"dengbei/registry/fournature"
	"dengbei/registry/intake"
	"dengbei/registry/internal/dump"
)

// fewFiles is up to how many files a record may be an export, whose dump can have any name. In a larger one, opening each file once
// more would slow the inspection down.
const fewFiles = 16

// descriptionBytes is the size below which an XML file is taken for a description, and is not opened either.
const descriptionBytes = 4 << 10

var (
	documentName = regexp.MustCompile(`(?i)\.(?:pdf|ofd|jpe?g|tiff?|png|docx?|xlsx?|wps|md|html?|eml)$`)
	backupName   = regexp.MustCompile(`(?i)\.(?:bak|backup|gz|bz2|xz|zst|lz4)$`)
)

func mayBeDump(r *intake.Record, f intake.File) bool {
	isNote := strings.HasSuffix(f.Path, ".txt") || strings.HasSuffix(f.Path, ".xml") && f.SizeBytes < descriptionBytes
	mayBeExport := len(r.Files) <= fewFiles && !strings.Contains(f.Path, "/") && !isNote
	return (mayBeExport || dump.IsName(f.Path) || backupName.MatchString(f.Path)) && !documentName.MatchString(f.Path)
}

// addDumps leaves a submission to an officer if one of its files is a dump that has broken off. Unlike a stream it is not refused,
// since it may be all that is left of a database.
func addDumps(ctx context.Context, p *fournature.Package) error {
	var faults []fournature.Fault
	for n := range p.Submission.Records {
		r := &p.Submission.Records[n]
		for _, f := range r.Files {
			if r.Form == delivery.FormStream || !mayBeDump(r, f) || len(faults) == fournature.MaxFindings {
				continue
			}

			content, err := p.Open(n, f.Path)
			if err != nil { // item 2-7 reports a missing file
				continue
			}
			if code := dumpFault(ctx, r, f, content); code != "" {
				faults = append(faults, fournature.Fault{Item: "2-7", Finding: finding(&delivery.Fault{Code: code, Path: f.Path}, n, fournature.Warn)})
			}
			if err := ctx.Err(); err != nil {
				return err
			}
		}
	}

	if len(faults) > 0 {
		tool := fournature.Tool{Name: "dengbei-delivery", Version: version}
		p.Readings = append(p.Readings, fournature.Reading{Tool: tool, Items: []string{"2-7"}, Faults: faults})
	}
	return nil
}

// dumpFault closes the content, and returns the code of its fault or "".
func dumpFault(ctx context.Context, r *intake.Record, f intake.File, content io.ReadCloser) string {
	defer content.Close()

	switch end, err := dump.Check(ctx, dump.File{Name: f.Path, SizeBytes: f.SizeBytes, Content: content, Alone: len(r.Files) == 1}); {
	case err != nil && !dump.IsName(f.Path): // item 2-7 reports an unreadable file
	case end == dump.Cut:
		return "dump_cut"
	case end == dump.Unknown:
		return "stream_unmarked"
	}
	return ""
}
