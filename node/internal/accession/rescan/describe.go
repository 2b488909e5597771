package rescan

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strconv"
	"strings"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/registry/inspection/delivery"
	"dengbei/registry/intake"
	"dengbei/registry/item"
)

const cataloguePath = "新扫描件目录.csv"

// describe returns the submission of a batch, and its catalogue, which has a row for each scan.
func describe(ctx context.Context, b Batch, items []scannedItem) (*intake.Submission, []byte, error) {
	record := intake.Record{Title: fmt.Sprintf("%s 中 %d 件的新扫描件", b.Record, len(items)), Form: delivery.FormTable}
	if len(items) == 1 {
		record.Title = titleOf(b.Scans[0], items[0])
	}

	var rows []delivery.Item
	for i, scan := range b.Scans {
		rows = append(rows, rowOf(scan, items[i], b))
		record.Files = append(record.Files, items[i].files...)
	}
	catalogue, columns := delivery.WriteImported(cataloguePath, rows)
	record.Files = append(record.Files, intake.File{
		Path: cataloguePath, SizeBytes: int64(len(catalogue)), SHA256: digest.Of(catalogue), SM3: digest.OfSM3(catalogue),
	})
	slices.SortFunc(record.Files, func(a, b intake.File) int { return strings.Compare(a.Path, b.Path) })

	original := items[0].Record
	sub := &intake.Submission{
		Registrant: original.GetRegistrant(), Authority: original.GetAuthority(), Class: original.GetClass(), Note: b.Reason, Records: []intake.Record{record},
	}
	if err := sub.Validate(); err != nil {
		return nil, nil, Refusal{err}
	}

	// The record's metadata tell the inspection how to read the catalogue.
	tree := delivery.Tree{Files: record.Files, Open: func(path string) (io.ReadCloser, error) {
		if path != cataloguePath {
			return nil, fs.ErrNotExist
		}
		return io.NopCloser(bytes.NewReader(catalogue)), nil
	}}
	found, err := delivery.Read(ctx, tree, delivery.Options{Form: delivery.FormTable, Columns: columns, Skim: true})
	if err != nil {
		return nil, nil, fmt.Errorf("read back the catalogue of new scans: %w", err)
	}
	isOfItemAlone := func(e intake.Element) bool { return e.Name == itemlist.MergedWithElement } // it may be long
	sub.Records[0].Metadata = slices.DeleteFunc(found.Metadata, isOfItemAlone)
	recordinfo.MarkScans(sub, b.Record, b.ordinals(), b.By)
	return sub, catalogue, nil
}

func modeOf(scan Scan) string {
	if scan.Replaces || scan.isComposed() {
		return itemlist.ScanReplaces
	}
	return itemlist.ScanAdds
}

func titleOf(scan Scan, of scannedItem) string {
	return fmt.Sprintf("%s 的%s件", of.ID, modeOf(scan))
}

// rowOf names the item by its ID, since its description may be corrected. Terms and labels are repeated for whoever has only this record.
func rowOf(scan Scan, of scannedItem, b Batch) (row delivery.Item) {
	for _, f := range of.files {
		row.Files = append(row.Files, f.Path)
	}
	add := func(name, value string) {
		if value != "" {
			row.Metadata = append(row.Metadata, intake.Element{Name: name, Value: value})
		}
	}

	add("题名", titleOf(scan, of))
	add("扫描自", of.ID.String())
	add(itemlist.ScanModeElement, modeOf(scan))
	add(itemlist.ScanReasonElement, b.Reason)
	switch {
	case b.FromSource && scan.isComposed():
		add(itemlist.ScanOriginElement, itemlist.ScanMerged)
		add(itemlist.MergedWithElement, itemlist.FormatMergedWith(scan.Files, of.files))
	case b.FromSource:
		add(itemlist.ScanOriginElement, itemlist.ScanFromSource)
	}
	add("扫描次序", strconv.Itoa(of.earlier+1)) // so the same files can come again after a cancellation

	it := of.Item
	add("全宗号", it.Fonds)
	if it.Year != 0 {
		add("年度", strconv.Itoa(it.Year))
	}
	if _, err := strconv.Atoi(it.Retention); err == nil {
		add("保管期限", it.Retention+"年")
	} else {
		add("保管期限", strings.Replace(it.Retention, item.Permanent, "永久", 1))
	}

	switch {
	case it.TradeSecret:
		add("密级", "商业秘密")
	case it.Restricted:
		add("密级", "限制")
	}
	return row
}
