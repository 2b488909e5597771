package importer

import (
	"bytes"
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"io"
	"slices"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/accession/exclusion"
	"dengbei/node/internal/accession/importplan"
	"dengbei/node/internal/accession/ingest"
	"dengbei/node/internal/store/storage"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// batch is the items of one planned record while they are submitted. Faults may make fewer items of it, or several records.
type batch struct {
	items  []*importplan.Item
	lost   *registrypb.Record // that they are to make whole again; nil for new items
	source *importplan.Source

	files  map[string]*hashedFile
	faulty []importplan.Outcome // of hashing
	scans  ingest.Scans
	rows   map[importplan.Key]ingest.Answer           // see [batch.clearedInPlan]
	asked  map[importplan.Key][]*nodepb.ImportProblem // earlier questions that are still open

	screened uint64 // see [ingest.ImportRecord]
}

type hashedFile struct {
	intake.File
	item    importplan.Key
	members []exclusion.Member
}

// hash reads the files for their digests, which a submission states before its bytes.
func (r *run) hash(ctx context.Context, b *batch) error {
	view, err := r.exclusionsFor(ctx, b)
	if err != nil {
		return err
	}
	open := func(path string) (io.ReadCloser, error) { return b.source.Open(ctx, path) }

	defer r.sums.Flush()
	b.files, b.rows = map[string]*hashedFile{}, map[importplan.Key]ingest.Answer{}
	for _, it := range b.items {
		for _, planned := range it.Files {
			if b.files[planned.Path] != nil { // items share it
				continue
			}
			r.sums.Begin()
			h := &hashedFile{File: intake.File{Path: planned.Path, SizeBytes: planned.SizeBytes}, item: it.Key}
			if h.ModTime, err = r.pacer.read(ctx, b.source, planned, &r.sums); err == nil {
				h.members, err = view.Members(ctx, h.File, open) // now, while the file is in the page cache
				err = blame(ctx, h.Path, err)
			}
			if fault, ok := errors.AsType[*fileError](err); ok {
				b.faulty = append(b.faulty, fault.outcome(it.Key))
				break
			} else if err != nil {
				return err
			}
			b.files[h.Path] = h
			r.sums.End(&h.SHA256, &h.SM3)
		}
	}
	return nil
}

// submitBatch returns when every item of a batch has its outcome in the plan.
func (r *run) submitBatch(ctx context.Context, b *batch) (err error) {
	defer b.source.Close()
	if b.lost != nil {
		err = r.restore(ctx, b)
	} else {
		err = r.submit(ctx, b, b.items, b.faulty)
	}
	if err != nil {
		return err
	}
	r.t.note(func(p *progress) {
		p.meter.add(b.items)
		p.why, p.stalledAt = nil, time.Time{}
	})
	r.finished <- b
	return nil
}

// submit settles some items, and submits the others until they are registered or settled too.
func (r *run) submit(ctx context.Context, b *batch, items []*importplan.Item, outcomes []importplan.Outcome) (err error) {
	for split := false; !split; {
		if items, err = r.settle(items, outcomes); err != nil || len(items) == 0 {
			return err
		}

		if outcomes, split, err = r.attempt(ctx, b, items); err != nil {
			return err
		}
		if err := r.excludeQuestions(ctx, b, outcomes); err != nil {
			return err
		}
	}

	bundles := importplan.Bundles(items)
	if len(bundles) == 1 { // they cannot be tried apart
		_, err := r.settle(items, []importplan.Outcome{setAside(items[0].Key, importplan.KindInspection, "", message.New("imports.refused"))})
		return err
	}
	if err := r.submit(ctx, b, slices.Concat(bundles[:len(bundles)/2]...), nil); err != nil {
		return err
	}
	return r.submit(ctx, b, slices.Concat(bundles[len(bundles)/2:]...), nil)
}

// attempt submits items as one record. split says that it has failed, and nobody knows for which of several items.
func (r *run) attempt(ctx context.Context, b *batch, items []*importplan.Item) (_ []importplan.Outcome, split bool, _ error) {
	record, faulty, err := r.describe(ctx, b, items)
	if err != nil || len(faulty) > 0 {
		return faulty, false, err
	}
	replaced, err := r.replaced(items)
	if err != nil {
		return nil, false, err
	}
	record.Record.Title += replaced

	result, err := r.c.Ingest.Import(ctx, record)
	if fault, ok := errors.AsType[*fileError](err); ok {
		return []importplan.Outcome{fault.outcome(b.files[fault.path].item)}, false, nil
	}
	if b.scans = result.Scans; err != nil || result.Accepted.IsZero() {
		return b.outcomesOf(items, result.Faults, r.t.current().Answers), result.Split, err
	}
	switch rec, err := r.c.Ingest.AwaitImport(ctx, result.Accepted); {
	case err == nil:
		outcomes := registered(items, rec)
		return outcomes, false, r.holdRegistered(ctx, items, outcomes)
	case !errors.Is(err, ingest.ErrImportAgain):
		return nil, false, message.New("imports.not_registered").Wrap(err)
	case len(items) > 1:
		return nil, true, nil
	default:
		return []importplan.Outcome{setAside(items[0].Key, importplan.KindInspection, "", message.New("imports.refused").Wrap(err))}, false, nil
	}
}

func registered(items []*importplan.Item, rec *registrypb.Record) (outcomes []importplan.Outcome) {
	for _, it := range items {
		outcomes = append(outcomes, importplan.Outcome{Key: it.Key, State: importplan.Done, Record: rec.GetNumber()})
	}
	return outcomes
}

// describe returns the record of some hashed items, or the outcomes of those that no record can have.
func (r *run) describe(ctx context.Context, b *batch, items []*importplan.Item) (*ingest.ImportRecord, []importplan.Outcome, error) {
	if err := r.checkCatalogues(ctx, 0); err != nil {
		return nil, nil, err
	}
	d, err := importplan.Describe(ctx, items)
	if err != nil {
		return nil, nil, err
	}
	if len(d.Faulty) > 0 {
		return nil, d.Faulty, nil
	}
	for i := range d.Record.Files {
		if f := &d.Record.Files[i]; f.Path == d.CataloguePath {
			f.SHA256, f.SM3 = digest.Of(d.Catalogue), digest.OfSM3(d.Catalogue)
		} else {
			*f = b.files[f.Path].File
		}
	}
	answers := r.t.current().Answers
	plan, err := hex.DecodeString(r.plan.Digest())
	record := &ingest.ImportRecord{
		Import: r.t.id, Mark: &registrypb.Import{Plan: plan, Group: groupOf(items[0])}, Name: r.began.Settings.GetName(),
		ApprovedBy: r.began.Approval.Names, Class: cmp.Or(r.began.Settings.GetClass(), storage.DefaultClass), Record: d.Record, Scans: b.scans,
		Screened: b.screened,
		Open: func(path string) (io.ReadCloser, error) {
			if path == d.CataloguePath {
				return io.NopCloser(bytes.NewReader(d.Catalogue)), nil
			}
			return r.reopen(ctx, b, b.files[path])
		},
	}
	for _, it := range items {
		x := ingest.ImportItem{Answers: answers[it.Key.String()].Words, Asked: len(b.asked[it.Key]) > 0}
		if row, ok := b.rows[it.Key]; ok {
			x.Answers = append(slices.Clip(x.Answers), row)
		}
		for _, f := range it.Files {
			x.Files = append(x.Files, f.Path)
		}
		record.Items = append(record.Items, x)
	}
	return record, nil, err
}

// reopen opens a file for its copy. The quarantine compares its digests.
func (r *run) reopen(ctx context.Context, b *batch, h *hashedFile) (io.ReadCloser, error) {
	if err := r.checkCatalogues(ctx, copyCheckInterval); err != nil {
		return nil, err
	}
	f, err := r.pacer.open(ctx, b.source, importplan.File{Path: h.Path, SizeBytes: h.SizeBytes})
	if err != nil {
		return nil, err
	}
	if !f.file.ModTime.Equal(h.ModTime) {
		f.Close()
		return nil, &fileError{h.Path, errChanged}
	}
	return f, nil
}

func (b *batch) outcomesOf(items []*importplan.Item, faults []ingest.ItemFault, answers map[string]answer) (outcomes []importplan.Outcome) {
	kinds := map[ingest.FaultKind]string{
		ingest.FaultQuestion: importplan.KindQuestion, ingest.FaultInspection: importplan.KindInspection,
		ingest.FaultChanged: importplan.KindBadFile, ingest.FaultRegistered: importplan.KindAlreadyRegistered,
	}
	for _, fault := range faults {
		it := items[fault.Item]
		if fault.Kind == ingest.FaultAsked {
			outcomes = append(outcomes, importplan.Outcome{Key: it.Key, State: importplan.SetAside, Problems: b.asked[it.Key]})
			continue
		}
		if b.clearedInPlan(it, fault, answers[it.Key.String()]) {
			continue
		}
		o := importplan.Outcome{Key: it.Key, State: importplan.SetAside}
		if fault.Kind == ingest.FaultClassified {
			o.State = importplan.Classified
		}
		for _, f := range fault.Findings {
			if fault.Kind == ingest.FaultChanged {
				f.Why = errChanged
			}
			p := importplan.NewProblem(kinds[fault.Kind], f.Path, detailOf(f))
			p.Page, o.Record = uint32(f.Page), f.Record
			o.Problems = append(o.Problems, p)
		}
		outcomes = append(outcomes, o)
	}
	return outcomes
}

// clearedInPlan reports whether the inspection asks only about the secrecy of a row that an officer has cleared when the plan asked. That
// answer then counts for the next attempt.
func (b *batch) clearedInPlan(it *importplan.Item, fault ingest.ItemFault, a answer) bool {
	i := slices.IndexFunc(a.Words, func(w ingest.Answer) bool { return len(w.Questions) == 0 })
	if _, tried := b.rows[it.Key]; tried || i < 0 || fault.Kind != ingest.FaultQuestion || !bytes.Equal(a.Fingerprint, it.Fingerprint[:]) {
		return false
	}
	row := ingest.Answer{Word: a.Words[i].Word}
	for _, f := range fault.Findings {
		if check := f.Why.Parts[0].Params["item"]; f.Path != "" || check != "X-1" && check != "X-2" {
			return false
		}
		row.Questions = append(row.Questions, f.Question)
	}
	b.rows[it.Key] = row
	return true
}
