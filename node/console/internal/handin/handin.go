// Package handin reads a folder that a browser has listed as a package, and describes it for the unit to sign. It asks the browser for the
// catalogues and manifests that it needs, and keeps nothing.
package handin

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"dengbei/chunkstore/digest"
	"dengbei/registry/certificate"
	"dengbei/registry/inspection/delivery"
	"dengbei/registry/inspection/fournature"
	packages "dengbei/registry/inspection/reading"
	"dengbei/registry/intake"
)

// folder is what the browser says of one.
type Folder struct {
	Name, Title, Note, Opening, Secrecy, Corrects string
	Statement                                     string // why what seems classified is not
	Amends                                        string // number of the record that it replaces
	Report                                        int    `json:",string"` // year that it is the annual report for
	Form                                          string // to read it as; empty: it is recognised
	Files                                         []struct {
		Path        string
		Size        int64
		SHA256, SM3 digest.Digest
	}
}

// Answer has one of its fields.
type Answer struct {
	Need        string   `json:"need,omitempty"`      // path of a file that has to come with the list
	Pieces      []Span   `json:"pieces,omitempty"`    // of the only file, which have to come with the list
	Faults      []string `json:"faults,omitempty"`    // what to mend
	Questions   []string `json:"questions,omitempty"` // what seems classified, if there is no statement
	Description string   `json:"description,omitempty"`
}

var errNotSent = errors.New("the file has not come with the list")

// inMemory can also be read as a ZIP file.
type inMemory struct{ *bytes.Reader }

// Close implements [io.Closer].
func (inMemory) Close() error { return nil }

// Reader describes folders for one unit.
type Reader struct {
	Unit, Centre string
	Columns      map[string]string // what the headings of the unit's catalogues stand for
	Lang         string

	IsRegistered func(submission digest.Digest) bool // may be nil
}

// Read has the content of the n-th file in the part of that name, if it has come.
func (rd Reader) Read(ctx context.Context, f Folder, parts map[string][]byte) (d Answer, err error) {
	r, sent := intake.Record{Title: cmp.Or(f.Title, f.Name), Opening: f.Opening, Secrecy: f.Secrecy, Amends: f.Amends, Report: f.Report}, map[string][]byte{}
	for i, x := range f.Files {
		r.Files = append(r.Files, intake.File{Path: x.Path, SizeBytes: x.Size, SHA256: x.SHA256, SM3: x.SM3})
		if p, ok := parts[strconv.Itoa(i)]; ok {
			sent[x.Path] = p
		}
	}
	slices.SortFunc(r.Files, func(a, b intake.File) int { return strings.Compare(a.Path, b.Path) })
	s := &intake.Submission{Registrant: rd.Unit, Authority: rd.Centre, Note: f.Note, Records: []intake.Record{r}}
	if f.Corrects != "" {
		s.Corrects, err = digest.Parse("sha256:" + f.Corrects)
	}
	if err != nil {
		return d, err
	}
	if err := s.Validate(); err != nil {
		return d, err
	}
	if err := intake.CheckSecrecy(s); err != nil {
		return d, err
	}
	var needed atomic.Value // whatever the reader makes of the error
	var large *partialFile
	if len(r.Files) == 1 && r.Files[0].SizeBytes > wholeBytes && strings.EqualFold(path.Ext(r.Files[0].Path), ".zip") {
		large = newPartialFile(r.Files[0].SizeBytes, parts)
	}
	tree := delivery.Tree{Files: r.Files, Open: func(path string) (io.ReadCloser, error) {
		if large != nil {
			return large.open(), nil
		}
		if content, ok := sent[path]; ok {
			return inMemory{bytes.NewReader(content)}, nil
		}
		needed.CompareAndSwap(nil, path)
		return nil, errNotSent
	}}
	options := delivery.Options{Form: f.Form, Columns: rd.Columns, AnyCase: true, Remote: true, Skim: large != nil} // the inspection reads every byte later
	found, err := delivery.Read(ctx, tree, options)
	var former *delivery.Delivery
	if len(rd.Columns) > 0 || err == nil && (strings.HasPrefix(found.Form, delivery.FormTable) || strings.HasPrefix(found.Form, delivery.FormCatalogue)) {
		former = rd.asRelease05(ctx, tree, options)
	}
	if large != nil {
		if d.Pieces = large.wanted(); len(d.Pieces) > 0 {
			return d, nil
		}
	}
	if d.Need, _ = needed.Load().(string); d.Need != "" {
		return d, nil
	} else if err != nil {
		return d, err
	}
	statement, err := intake.Statement(f.Statement)
	if err != nil {
		return d, err
	}
	if former != nil {
		s.Records[0] = f.describe(r, former, statement)
		if id, err := intake.ID(s); err == nil && rd.IsRegistered(id) {
			found = former
		}
	}
	for _, fault := range found.Faults {
		if fault.Fail {
			d.Faults = append(d.Faults, certificate.Printable(strings.TrimSpace(fournature.Finding{Path: fault.Path}.Place(rd.Lang)+" "+fournature.PlainText(fault.Text(rd.Lang)))))
		}
	}
	if found.Failed() {
		return d, nil
	}
	r = f.describe(r, found, statement)
	s.Records[0] = r
	text, err := intake.Canonical(s)
	if err != nil {
		return Answer{}, err
	}
	if err := intake.CheckSecrecy(s); err != nil {
		return d, err
	}
	if !slices.ContainsFunc(r.Metadata, func(e intake.Element) bool { return e.Name == intake.StatementElement }) {
		d.Questions = foresee(ctx, rd.Lang, s, sent)
	}
	if len(d.Questions) == 0 {
		d.Description = string(text)
	}
	return d, nil
}

// describe completes a record by what its package says.
func (f Folder) describe(r intake.Record, found *delivery.Delivery, statement []intake.Element) intake.Record {
	if r.Title, r.Metadata = cmp.Or(f.Title, found.Title, f.Name), slices.Concat(statement, found.Metadata); found.Form != delivery.FormFolder {
		r.Form = found.Form
	}
	return r
}

// asRelease05 returns the package as releases up to 0.5 read it, or nil. Only the same description repeats a
// submission or brings a lost record back.
func (rd Reader) asRelease05(ctx context.Context, tree delivery.Tree, options delivery.Options) *delivery.Delivery {
	if rd.IsRegistered == nil {
		return nil
	}
	found, err := delivery.ReadAsRelease05(ctx, tree, options)
	if err != nil || found.Failed() {
		return nil
	}
	return found
}

// foresee returns the secrecy questions that names and the files sent for describing raise. No file is fetched for it: that would be
// the upload. What it fails to find, the inspection asks.
func foresee(ctx context.Context, lang string, s *intake.Submission, sent map[string][]byte) (lines []string) {
	questions, _ := packages.Questions(ctx, s, func(_ int, path string) (io.ReadCloser, error) {
		return inMemory{bytes.NewReader(sent[path])}, nil
	})
	for _, q := range questions {
		lines = append(lines, certificate.Printable(strings.TrimSpace(q.Place(lang)+" "+q.Plain(lang))))
	}
	return lines
}
