package reading

import (
	"context"
	"io"
	"path"
	"slices"
	"strings"

	"dengbei/registry/inspection/delivery"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
	"dengbei/registry/internal/dump"
	"dengbei/registry/internal/litter"
)

// dumpUnchecked is the code for a dump of which nothing shows whether it is whole. It keeps item 2-7 from passing, and holds nothing up.
const dumpUnchecked = "dump_unchecked"

func mayBeDump(r *intake.Record, f intake.File) bool {
	return dump.MayBe(f.Path, f.SizeBytes, len(r.Files) <= dump.FewFiles && !strings.Contains(f.Path, "/"))
}

func isWorthChecking(r *intake.Record, f intake.File) bool {
	return dump.IsWorthChecking(f.Path, f.SizeBytes, len(r.Files) <= dump.FewFiles)
}

// addDumps says under item 2-7 what the dumps among the files may lack. One that has broken off, or whose marks prove nothing, leaves
// the submission to an officer. Unlike a stream it is not refused, since it may be all that is left of a database.
func addDumps(ctx context.Context, p *fournature.Package) error {
	found := dumpFindings{Reading: fournature.Reading{
		Tool: fournature.Tool{Name: "dengbei-delivery", Version: version}, Items: []string{"2-7"}, DataFiles: map[int][]string{},
	}, judged: map[recordFile]bool{}}
	for n := range p.Submission.Records {
		r := &p.Submission.Records[n]
		if r.Form == delivery.FormStream {
			continue
		}
		d := dumps{record: r, isVersion: p.Submission.Series != "", open: func(path string) (io.ReadCloser, error) { return p.Open(n, path) }}
		if err := found.addRecord(ctx, n, &d); err != nil {
			return err
		}
	}

	if len(found.Faults) > 0 || len(found.DataFiles) > 0 {
		p.Readings = append(p.Readings, found.Reading)
	}

	records := p.Submission.Records
	p.Unidentified = func(record int, name string, sizeBytes int64) *fournature.Finding {
		isOpen := !found.judged[recordFile{record, name}] && !dump.IsName(name) && dump.MayBe(name, sizeBytes, true)
		if !isOpen || !isUndescribed(&records[record]) {
			return nil
		}

		// Beside documents, an ending of its own is that of a program which nobody here knows.
		isDocument := func(f intake.File) bool { return dump.IsOfficeDocument(f.Path) }
		if !fournature.HasGenericEnding(name) && slices.ContainsFunc(records[record].Files, isDocument) {
			return nil
		}
		return new(finding(&delivery.Fault{Code: dumpUnchecked, Path: name}, record, fournature.Open))
	}
	return nil
}

// isUndescribed reports a record in which no catalogue says that the files are documents.
func isUndescribed(r *intake.Record) bool {
	form, _, _ := strings.Cut(r.Form, "+")
	return slices.Contains([]string{"", "zip", "tar", delivery.FormFolder, delivery.FormBag}, form)
}

type recordFile struct {
	record int
	path   string
}

// dumpFindings is what was found in the dumps of a submission.
type dumpFindings struct {
	fournature.Reading
	warnings int
	judged   map[recordFile]bool // the dumps, their parts, and the files that are named as unchecked
}

func (all *dumpFindings) add(record int, f delivery.Fault, result fournature.Result) {
	if result == fournature.Warn {
		all.warnings++
	}
	all.Faults = append(all.Faults, fournature.Fault{Item: "2-7", Finding: finding(&f, record, result)})
}

func (all *dumpFindings) addRecord(ctx context.Context, n int, d *dumps) error {
	var data, logs, tableless []string
	hasTables, folders := false, map[string]bool{} // that have a dump
	for _, f := range d.record.Files {
		if path.Ext(f.Path) == ".log" {
			logs = append(logs, f.Path)
		}
		if !isWorthChecking(d.record, f) || d.joined[f.Path] || all.warnings >= fournature.MaxFindings {
			continue
		}

		end := d.check(ctx, f)
		if err := ctx.Err(); err != nil {
			return err
		}
		if end == dump.None && d.isOpaque(f) {
			end = dump.Unchecked
		}
		if end != dump.None {
			all.judged[recordFile{n, f.Path}], folders[path.Dir(f.Path)] = true, true
		}

		if code, result := dumpFinding(end); code != "" {
			all.add(n, delivery.Fault{Code: code, Path: f.Path}, result)
		}
		if end == dump.Tableless {
			tableless = append(tableless, f.Path)
		}
		if d.isData(f, end) {
			data = append(data, f.Path)
		}
		hasTables = hasTables || end == dump.Whole
	}

	if missing := d.directories.Missing(); missing != "" && all.warnings < fournature.MaxFindings {
		all.add(n, delivery.Fault{Code: "dump_cut", Path: missing}, fournature.Warn)
	}
	for _, name := range tableless {
		if hasTables { // as a server's empty databases, or a file of routines
			all.add(n, delivery.Fault{Code: "dump_no_table", Path: name}, fournature.Open)
		} else {
			all.add(n, delivery.Fault{Code: "dump_unproven", Path: name}, fournature.Warn)
		}
	}

	if slices.ContainsFunc(d.record.Files, func(f intake.File) bool { return f.Path == descriptorName }) {
		faults, isDescriptor := d.readDescriptor()
		for _, f := range faults[:min(len(faults), fournature.MaxFindings)] {
			all.add(n, f, fournature.Open)
		}
		if isDescriptor {
			data, all.judged[recordFile{n, descriptorName}] = append(data, descriptorName), true
		}
	}
	if len(data) > 0 {
		all.DataFiles[n] = append(data, logs...)
	}

	all.addUnrecognised(n, d, folders)
	return nil
}

// addUnrecognised names the files of an export that are not recognised as dumps, since nothing has shown that they are whole. A version
// of a series is an export whatever its format, and so is a folder with a dump.
func (all *dumpFindings) addUnrecognised(n int, d *dumps, withDump map[string]bool) {
	named := 0
	for _, f := range d.record.Files {
		file := recordFile{n, f.Path}
		if d.joined[f.Path] || d.directories.Has(f.Path) {
			all.judged[file] = true
		}

		inExport := d.isVersion && mayBeDump(d.record, f)
		if !inExport && isUndescribed(d.record) {
			inExport = d.isVersion || withDump[path.Dir(f.Path)] || dump.SaysExport(f.Path)
		}
		if !inExport || all.judged[file] || f.SizeBytes == 0 || !dump.MayBe(f.Path, f.SizeBytes, true) || litter.Is(f.Path, f.SizeBytes) {
			continue
		}

		all.judged[file] = true
		all.add(n, delivery.Fault{Code: dumpUnchecked, Path: f.Path}, fournature.Open)
		if named++; named == fournature.MaxFindings {
			return
		}
	}
}

func dumpFinding(end dump.End) (code string, result fournature.Result) {
	switch end {
	case dump.Cut:
		return "dump_cut", fournature.Warn
	case dump.Unknown:
		return "stream_unmarked", fournature.Warn
	case dump.Failed:
		return "dump_failed", fournature.Warn
	case dump.Unchecked:
		return dumpUnchecked, fournature.Open
	}
	return "", fournature.Pass
}

// dumps checks the files of one record.
type dumps struct {
	record      *intake.Record
	isVersion   bool // of a series
	open        func(path string) (io.ReadCloser, error)
	directories dump.Directories

	sizes  map[string]int64 // of all files, once a first part was found
	joined map[string]bool  // the parts that were checked with their first one
}

// isOpaque reports a version's file that is named as 达梦, Oracle and SQL Server name their exports, which nothing here can read.
func (d *dumps) isOpaque(f intake.File) bool {
	return d.isVersion && slices.Contains([]string{".dmp", ".bak"}, strings.ToLower(path.Ext(f.Path)))
}

// isData reports whether a file is what its name says, as far as a dump can show that. A dump that was encrypted is not.
func (d *dumps) isData(f intake.File, end dump.End) bool {
	if end != dump.Unchecked {
		return end == dump.Whole || end == dump.Tableless
	}
	if d.isOpaque(f) {
		return true
	}

	content, err := d.open(f.Path)
	if err != nil {
		return false
	}
	defer content.Close()
	return dump.IsText(content)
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
