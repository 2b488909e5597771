package ingest

import (
	"context"
	"errors"
	"io"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/accession/pagecount"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/store/payload"
	"dengbei/node/rpc"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
	"dengbei/registry/item"
)

// shortenedItems returns the items that a submission of new scans would leave with fewer pages than they have, or than their 页数 states.
func (d *Pipeline) shortenedItems(ctx context.Context, id digest.Digest, sub *intake.Submission) (all []fournature.ShortenedItem, _ error) {
	items, err := d.scannedItems(ctx, sub)
	if len(items) == 0 {
		return nil, err
	}

	var scans []*item.Item // in the order of their items
	open := func(path string) (io.ReadCloser, error) { return d.quarantine.Open(id, 0, path) }
	if err := itemlist.Survey(ctx, &sub.Records[0], itemlist.Origin{}, open, func(it *item.Item) { scans = append(scans, it) }); err != nil {
		return nil, ctx.Err() // the inspection reports a catalogue that cannot be read
	}
	files := payload.Quarantined(ctx, func(path string) (payload.QuarantinedFile, error) { return d.quarantine.Open(id, 0, path) }, d.cfg.Path())
	defer files.Close()
	openNew := func(f item.File) (*payload.File, error) { return files.Open(f.FullPath()) }

	for i, c := range items[:min(len(items), len(scans))] {
		row := itemlist.ReadScanRow(scans[i].Metadata)
		if !row.Replaces() && row.Mode != itemlist.ScanReplacesPage && row.Mode != itemlist.ScanRemovesPage {
			continue
		}

		x := fournature.ShortenedItem{Item: c.ID.String(), Had: d.pagesOf(ctx, c, c.Renditions.Present()...), Stated: c.StatedPages()}
		if row.Mode != itemlist.ScanRemovesPage {
			x.Pages = countPages(c.Entry, scans[i].Files, openNew)
		}
		if pages := c.Renditions.Pages(); 0 < row.Position && row.Position <= len(pages) {
			x.Pages += x.Had - d.pagesOf(ctx, c, pages[row.Position-1].Alone())
		}
		if x.Pages < max(x.Had, x.Stated) {
			all = append(all, x)
		}
	}
	return all, ctx.Err()
}

// scannedItems returns those that a submission has new scans for. There are none if their record is destroyed or lost.
func (d *Pipeline) scannedItems(ctx context.Context, sub *intake.Submission) ([]*itemlist.Current, error) {
	if !recordinfo.IsScan(sub.Batch) {
		return nil, nil
	}
	state := d.ledger.State()
	x, err := recordinfo.ScanOf(state, sub)
	if x == nil {
		return nil, err
	}
	rec, err := state.RecordBySeq(x.GetSeq())
	if err != nil || recordinfo.StandingOf(rec).Gone() {
		return nil, err
	}

	var ordinals []int
	for _, n := range x.GetOrdinals() {
		ordinals = append(ordinals, int(n))
	}
	items, err := d.lists.FindCurrent(ctx, rec, ordinals...)
	if errors.Is(err, rpc.ErrLost) { // the scans must not wait for that
		return nil, nil
	}
	return items, err
}

// pagesOf counts the pages in some parts of an item. A file that is lost counts as one, since a scan is how it is replaced.
func (d *Pipeline) pagesOf(ctx context.Context, c *itemlist.Current, parts ...*itemlist.Entry) (pages int) {
	for _, part := range parts {
		if own, isShared := part.SharedPages(); isShared {
			pages += own
			continue
		}

		stored, err := d.lists.OpenPayload(ctx, part.Record)
		if err != nil {
			pages += len(part.Item.Files)
			continue
		}
		pages += countPages(c.Entry, part.Item.Files, stored.Open)
		_ = stored.Close() // it was only read
	}
	return pages
}

// countPages counts the pages in some files of an item once, in however many formats it has them.
func countPages(of *itemlist.Entry, files []item.File, open func(item.File) (*payload.File, error)) (pages int) {
	byFormat := map[itemlist.PageFormat]int{}
	for _, f := range files {
		n := max(1, pagesIn(f, open))
		byFormat[itemlist.PageFormatOf(f)] += n
		pages += n
	}

	repeats := max(0, len(of.SamePages(byFormat))-1)
	return pages - repeats*of.StatedPages()
}

// pagesIn returns 0 for a file whose pages cannot be counted.
func pagesIn(f item.File, open func(item.File) (*payload.File, error)) (pages int) {
	format := itemlist.PageFormatOf(f)
	if format != itemlist.FormatPDF && format != itemlist.FormatTIFF {
		return 0
	}
	content, err := open(f)
	if err != nil {
		return 0
	}
	defer content.Close()

	if format == itemlist.FormatTIFF {
		return pagecount.OfTIFF(content.SectionReader)
	}
	pages, _ = pagecount.OfPDF(content.SectionReader)
	return pages
}
