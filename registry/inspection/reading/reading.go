// Package reading has the reader of each record's form look at it for the inspection: at the sender, and at the centre over what arrived.
//
// It stands between registry/inspection/delivery, which knows forms, and registry/inspection/fournature, which knows the items of the inspection; neither knows the
// other.
package reading

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"dengbei/registry/inspection/delivery"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
)

// version changes when readers find other things in the same package.
const version = "17"

// Add reads every record of p that has a form of its own, and adds what was found to p's readings; p.Items then visits what such records
// describe. Secrecy levels and embedded documents are looked for in every record. p needs its Submission and Open.
// An error means that the bytes could not be read.
func Add(ctx context.Context, p *fournature.Package) error {
	return make(Searched, len(p.Submission.Records)).Add(ctx, p)
}

// Add is [Add].
func (s Searched) Add(ctx context.Context, p *fournature.Package) error {
	records, open, kept := p.Submission.Records, p.Open, map[string]int{}
	classified := map[int]bool{}            // records whose reader has said so
	describes := make([]bool, len(records)) // whether there is an item in it
	for i := range records {
		if records[i].Form == "" && !delivery.MayHoldBags(records[i].Files) && !delivery.MayHoldCatalogue(records[i].Files) {
			continue
		}
		found, items, err := of(ctx, i, &records[i], open, kept)
		if err != nil {
			return fmt.Errorf("read record %d as %s: %w", i, records[i].Form, err)
		}
		if records[i].Form == "" && !slices.Contains(found.Items, "1-13") { // there was no bag after all
			if found.Faults = slices.DeleteFunc(found.Faults, func(f fournature.Fault) bool { return f.Item != "1-12" }); len(found.Faults) == 0 {
				continue
			}
		}
		p.Readings, describes[i] = append(p.Readings, *found), items > 0
		if slices.ContainsFunc(found.Faults, refusesAsClassified) {
			classified[i] = true
		}
	}
	if err := addDumps(ctx, p); err != nil {
		return err
	}

	searches := make([]*delivery.Searched, len(records)) // made before the concurrent calls
	for i := range searches {
		searches[i] = s.of(i)
	}
	p.Small = func(ctx context.Context, record, file int, content []byte) {
		searches[record].Search(ctx, records[record].Files, file, content, delivery.Columns(records[record].Metadata))
	}
	doubts := map[int][]fournature.Finding{}
	p.Classified = func(ctx context.Context, record int) (paths []string, err error) {
		if classified[record] {
			return nil, nil
		}
		t := tree(record, &records[record], open)
		t.Searched = searches[record]
		faults, err := delivery.Secrecy(ctx, t, delivery.Columns(records[record].Metadata))
		delete(doubts, record)
		for i := range faults {
			result := fournature.Open
			if faults[i].Fail {
				paths, result = append(paths, faults[i].Path), fournature.Fail
			}
			doubts[record] = append(doubts[record], finding(&faults[i], record, result))
		}
		return slices.Compact(paths), err
	}
	p.SecrecyDoubts = func(record int) []fournature.Finding { return doubts[record] }
	p.Items = func(record int, visit func(fournature.Described) error) error {
		if !describes[record] {
			return nil
		}
		r := &records[record]
		_, err := delivery.Read(ctx, tree(record, r, open), delivery.Options{Form: r.Form, Columns: delivery.Columns(r.Metadata), Basic: r.BasicCatalogue, Skim: true, Item: func(it *delivery.Item) error {
			o := fournature.Described{Path: it.Path, Elements: it.Metadata, Files: it.Files, Advisory: it.Advisory}
			for _, f := range it.Formats {
				o.Formats = append(o.Formats, fournature.DeclaredFormat{Path: f.Path, Format: f.Declared})
			}
			return visit(o)
		}})
		return err
	}
	p.Inside = func(ctx context.Context, record int, visit func(fournature.Inner) error) error {
		t := tree(record, &records[record], open)
		t.Searched = searches[record]
		return Inside(ctx, t, records[record].Form, visit)
	}
	return nil
}

func refusesAsClassified(f fournature.Fault) bool {
	return f.Item == string(intake.RuleSecrecy) && f.Finding.Result == fournature.Fail
}

// Inside visits what lies in a record that is handed in as one ZIP or TAR file, and then what is embedded in encapsulated packages.
func Inside(ctx context.Context, t delivery.Tree, form string, visit func(fournature.Inner) error) (err error) {
	inner, end, err := delivery.Inside(ctx, t, cmp.Or(form, delivery.FormFolder))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, end.Close()) }()
	for i := range inner.Files {
		f := &inner.Files[i]
		if err := visit(fournature.Inner{Path: t.Files[0].Path + "/" + f.Path, SizeBytes: f.SizeBytes, Open: func() (io.ReadCloser, error) { return inner.Open(f.Path) }}); err != nil {
			return err
		}
	}
	within := ""
	if len(inner.Files) > 0 {
		within, t = t.Files[0].Path+"/", inner
	}
	return delivery.Documents(ctx, t, func(e delivery.Embedded) error {
		return visit(fournature.Inner{Path: within + e.Path, SizeBytes: e.SizeBytes, Open: e.Open, Encoded: true})
	})
}

func tree(ordinal int, r *intake.Record, open func(int, string) (io.ReadCloser, error)) delivery.Tree {
	return delivery.TreeOf(r, func(path string) (io.ReadCloser, error) { return open(ordinal, path) })
}

// of reads one record, and counts its items. kept counts the faults of all records, by item and result: a report lists so many, and there may be a hundred thousand records.
func of(ctx context.Context, ordinal int, r *intake.Record, open func(int, string) (io.ReadCloser, error), kept map[string]int) (out *fournature.Reading, items int, err error) {
	out = &fournature.Reading{Tool: fournature.Tool{Name: "dengbei-delivery", Version: version, Data: r.Form}}
	found, err := delivery.Read(ctx, tree(ordinal, r, open), delivery.Options{
		Form: cmp.Or(r.Form, delivery.FormFolder), Columns: delivery.Columns(r.Metadata), Basic: r.BasicCatalogue, AllBags: true, UnusedCatalogues: true,
		Claim: func(file int, algorithm string, sum []byte) { out.Digests.Add(ordinal, file, algorithm, sum) },
	})
	if err != nil {
		return nil, 0, err
	}
	if out.Omitted = found.Omitted; out.Omitted == nil {
		out.Omitted = map[string]int{}
	}
	for _, c := range found.Checked {
		out.Items = append(out.Items, c.Rule)
		out.Extents = append(out.Extents, fournature.Extent{Item: c.Rule, Files: c.Files, Bytes: c.Bytes})
	}
	if found.WholeDump {
		out.DataFiles = map[int][]string{ordinal: {r.Files[0].Path}}
	}
	if found.Signed > 0 {
		out.Unverified(ordinal, found.Signed)
	}
	for i := range found.Faults {
		f := &found.Faults[i]
		result := fournature.Warn
		if f.Fail {
			result = fournature.Fail
		} else if f.Rule == string(intake.RuleSecrecy) { // a question, of which none may be lost
			result = fournature.Open
		} else if f.Code == dumpUnchecked {
			result = fournature.Open
		}
		if kept[f.Rule+string(result)]++; kept[f.Rule+string(result)] > fournature.MaxFindings && result != fournature.Open {
			out.Omitted[f.Rule]++
			continue
		}
		out.Faults = append(out.Faults, fournature.Fault{Item: f.Rule, Finding: finding(f, ordinal, result)})
	}
	for i := range found.Notes {
		if f := &found.Notes[i]; kept["notes"] < maxNotes && kept[f.Rule+string(fournature.Fail)]+kept[f.Rule+string(fournature.Warn)] < fournature.MaxFindings-maxNotes {
			kept["notes"]++
			out.Faults = append(out.Faults, fournature.Fault{Item: f.Rule, Finding: finding(f, ordinal, fournature.Pass)})
		}
	}
	return out, found.Items, nil
}

// maxNotes is how many lines a report has on how catalogues were read.
const maxNotes = 100

func finding(f *delivery.Fault, record int, result fournature.Result) fournature.Finding {
	return fournature.Finding{Code: f.Code, Result: result, Record: record, Path: f.Path, Params: f.Params, Message: message(f)}
}

// message says what is wrong, what to do, and where the rule stands.
func message(f *delivery.Fault) fournature.Message {
	m := fournature.Message{Zh: f.Text(delivery.LangZh), En: f.Text(delivery.LangEn)}
	if f.Clause != "" {
		m.Zh, m.En = m.Zh+"（"+f.Clause+"）", m.En+" ("+f.Clause+")"
	}
	return m
}
