package rescan

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"io/fs"
	"path"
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

// describe returns the submission of a batch, and by their paths the files that the centre has written for it: the catalogue, which has
// a row for each scan, and the note of a removal.
func describe(ctx context.Context, b Batch, items []scannedItem) (_ *intake.Submission, written map[string][]byte, _ error) {
	record := intake.Record{Title: fmt.Sprintf("%s 中 %d 件的新扫描件", b.Record, len(items)), Form: delivery.FormTable}
	if len(items) == 1 {
		record.Title = b.titleOf(b.Scans[0], items[0])
	}

	written = map[string][]byte{}
	write := func(name string, content []byte) intake.File {
		written[name] = content
		return intake.File{Path: name, SizeBytes: int64(len(content)), SHA256: digest.Of(content), SM3: digest.OfSM3(content)}
	}

	var rows []delivery.Item
	for i, scan := range b.Scans {
		if scan.removesPage() {
			scan.Files = []intake.File{write(items[i].ID.String()+"删除说明.txt", removalNote(scan, items[i]))}
		}
		rows = append(rows, rowOf(scan, items[i], b))
		record.Files = append(record.Files, scan.Files...)
	}
	catalogue, columns := delivery.WriteImported(cataloguePath, rows)
	record.Files = append(record.Files, write(cataloguePath, catalogue))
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
	isOfItemAlone := func(e intake.Element) bool { return e.Name == itemlist.ScanBaseElement } // it may be long
	sub.Records[0].Metadata = slices.DeleteFunc(found.Metadata, isOfItemAlone)
	recordinfo.MarkScans(sub, b.Record, b.ordinals(), b.By)
	return sub, written, nil
}

// removalNote is the file of a scan that has no page. It tells the registrar what she accepts.
func removalNote(scan Scan, of scannedItem) []byte {
	page := of.Renditions.Pages()[scan.Page.Position-1]
	return fmt.Appendf(nil, "删除 %[1]s 的第 %[2]d 个文件：%[3]s\nFile %[2]d of %[1]s is removed: %[3]s\n", of.ID, page.Position, path.Base(page.Path))
}

func (b Batch) modeOf(scan Scan) string {
	switch {
	case scan.Page != nil:
		return scan.Page.Mode
	case scan.Replaces:
		return itemlist.ScanReplaces
	case b.FromSource:
		return itemlist.ScanUpdates
	}
	return itemlist.ScanAdds
}

func (b Batch) titleOf(scan Scan, of scannedItem) string {
	if scan.Page != nil {
		return fmt.Sprintf("%s %s（第 %d 个文件）", of.ID, scan.Page.Mode, scan.Page.Position)
	}
	return fmt.Sprintf("%s 的%s件", of.ID, b.modeOf(scan))
}

// baseOf returns the values of [itemlist.ScanBaseElement], by which the scan is merged with other pages later.
func (b Batch) baseOf(scan Scan, of scannedItem) []string {
	switch {
	case scan.Page != nil:
		return itemlist.FormatScanBase(of.Renditions.Files())
	case scan.Replaces && !b.FromSource:
		return itemlist.FormatScanBase(item.InReadingOrder(of.SourceFiles(), item.File.FullPath))
	}
	return nil
}

// rowOf names the item by its ID, since its description may be corrected. Terms and labels are repeated for whoever has only this record.
func rowOf(scan Scan, of scannedItem, b Batch) (row delivery.Item) {
	for _, f := range scan.Files {
		row.Files = append(row.Files, f.Path)
	}
	add := func(name, value string) {
		if value != "" {
			row.Metadata = append(row.Metadata, intake.Element{Name: name, Value: value})
		}
	}

	add("题名", b.titleOf(scan, of))
	add("扫描自", of.ID.String())
	add(itemlist.ScanModeElement, b.modeOf(scan))
	add(itemlist.ScanReasonElement, b.Reason)
	if b.FromSource {
		add(itemlist.ScanOriginElement, itemlist.ScanFromSource)
	}
	if scan.Page != nil {
		add(itemlist.ScanPositionElement, strconv.Itoa(scan.Page.Position))
	}
	for _, keys := range b.baseOf(scan, of) {
		add(itemlist.ScanBaseElement, keys)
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
