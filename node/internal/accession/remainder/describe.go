package remainder

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/trust/keyring"
	"dengbei/registry/inspection/delivery"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

const cataloguePath = "保留件目录.csv"

// maxCommonBytes bounds what all rows have in common and the record repeats. A scan's list of pages can be longer than a record takes.
const maxCommonBytes = 1000

// draft is a remainder that is not submitted yet.
type draft struct {
	items     []neighbour
	sub       *intake.Submission // nil without items
	catalogue []byte
	sources   map[string]string // by path in the remainder, the file's in the blocked record

	altered []int // ordinals of the items that it would not have as they are; it cannot be submitted with any
}

func (d *draft) openCatalogue(path string) (io.ReadCloser, error) {
	if path != cataloguePath {
		return nil, fs.ErrNotExist
	}
	return io.NopCloser(bytes.NewReader(d.catalogue)), nil
}

func rowOf(it *item.Item) *delivery.Item {
	row := &delivery.Item{}
	for _, e := range itemlist.Elements(it) {
		row.Metadata = append(row.Metadata, intake.Element(e))
	}
	for _, f := range it.Files {
		row.Files = append(row.Files, f.Path)
	}
	if len(it.Files) == 0 && !it.IsNotDigitised() { // or the inspection would miss its file
		row.Metadata = append(row.Metadata, intake.Element{Name: item.DigitisationElement, Value: item.NotDigitised})
	}
	return row
}

// describe returns the remainder with some items of a record: their files, out of any container, and a new catalogue of them alone.
func (s *Service) describe(ctx context.Context, rec *registrypb.Record, items []neighbour) (*draft, error) {
	d := &draft{items: items, sources: map[string]string{}}
	if len(items) == 0 {
		return d, nil
	}

	record := intake.Record{Title: fmt.Sprintf("%s 中保留的 %d 件", rec.GetNumber(), len(items)), Form: delivery.FormTable}
	var rows []delivery.Item
	var ordinals []int
	for _, x := range items {
		files, err := d.addFiles(x)
		if err != nil {
			return nil, err
		}
		record.Files, rows, ordinals = append(record.Files, files...), append(rows, *rowOf(x.Item)), append(ordinals, x.ordinal)
	}
	if len(d.altered) > 0 {
		return d, nil
	}

	var columns map[string]string
	d.catalogue, columns = delivery.WriteImported(cataloguePath, rows)
	record.Files = append(record.Files, intake.File{
		Path: cataloguePath, SizeBytes: int64(len(d.catalogue)), SHA256: digest.Of(d.catalogue), SM3: digest.OfSM3(d.catalogue),
	})
	slices.SortFunc(record.Files, func(a, b intake.File) int { return strings.Compare(a.Path, b.Path) })

	// The record's metadata tell the inspection how to read the catalogue.
	found, err := delivery.Read(ctx, delivery.Tree{Files: record.Files, Open: d.openCatalogue}, delivery.Options{Form: record.Form, Columns: columns, Skim: true})
	if err != nil {
		return nil, err
	}
	record.Metadata = slices.DeleteFunc(found.Metadata, func(e intake.Element) bool { return len(e.Value) > maxCommonBytes })

	hidden, err := s.c.Keys.OpenRecord(rec)
	if err != nil {
		return nil, err
	}
	label := itemlist.RecordLabel(hidden.Fields[keyring.SealedLabel])
	if label.Restricted {
		record.Secrecy = intake.SecrecyRestricted
	}
	if label.TradeSecret && record.Label() != intake.TradeSecret {
		record.Metadata = append(record.Metadata, intake.Element{Name: "密级", Value: "商业秘密"})
	}
	if rec.GetEnded() == nil {
		record.Amends = rec.GetNumber()
	}

	d.sub = &intake.Submission{Registrant: rec.GetRegistrant(), Authority: s.c.Node.Centre, Class: rec.GetClass(), Records: []intake.Record{record}}
	recordinfo.MarkRemainder(d.sub, rec.GetNumber(), ordinals)
	if err := d.sub.Validate(); err != nil {
		return nil, err
	}
	return d, d.readBack(ctx, itemlist.Origin{Imported: rec.GetImport() != nil})
}

// addFiles returns those of an item that no earlier item has brought.
func (d *draft) addFiles(x neighbour) (files []intake.File, _ error) {
	for _, f := range x.Files {
		if f.Path == cataloguePath || intake.CheckPath(f.Path) != nil { // the member of a container may have any name
			d.altered = append(d.altered, x.ordinal)
			return nil, nil
		}
		if d.sources[f.Path] != "" {
			continue
		}

		sha256, errSHA256 := digest.Parse(f.SHA256)
		sm3, errSM3 := digest.Parse(digest.SM3.String() + ":" + f.SM3)
		if err := errors.Join(errSHA256, errSM3); err != nil {
			return nil, err
		}
		d.sources[f.Path], files = f.FullPath(), append(files, intake.File{Path: f.Path, SizeBytes: f.SizeBytes, SHA256: sha256, SM3: sm3})
	}
	return files, nil
}

// readBack notes the items that the remainder's list would describe otherwise, or lack.
func (d *draft) readBack(ctx context.Context, origin itemlist.Origin) error {
	var lines []*item.Item
	if err := itemlist.Survey(ctx, &d.sub.Records[0], origin, d.openCatalogue, func(it *item.Item) { lines = append(lines, it) }); err != nil {
		return err
	}

	for i, x := range d.items {
		if i < len(lines) && isSame(lines[i], x.Item) {
			continue
		}
		if d.altered = append(d.altered, x.ordinal); len(lines) != len(d.items) { // the later lines are out of step
			return nil
		}
	}
	if len(lines) > len(d.items) {
		return fmt.Errorf("its catalogue has %d items in %d rows", len(lines), len(d.items))
	}
	return nil
}

// isSame compares what decides who gets an item, and for how long it is kept.
func isSame(a, b *item.Item) bool {
	sameFile := func(x, y item.File) bool { return x.Path == y.Path && x.SHA256 == y.SHA256 }
	sameName := a.Title == b.Title && a.Code == b.Code && a.Fonds == b.Fonds
	sameRights := a.Opening == b.Opening && itemlist.LabelOf(a) == itemlist.LabelOf(b) && itemlist.TermOf(a) == itemlist.TermOf(b)
	return sameName && sameRights && slices.EqualFunc(a.Files, b.Files, sameFile)
}
