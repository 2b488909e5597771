package transfer

import (
	"context"
	"errors"
	"io"
	"maps"
	"path"
	"slices"

	"dengbei/node/internal/holdings/certificates"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/holdings/visibility"
	"dengbei/registry"
	names "dengbei/registry/inspection/transfer"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// writeItem writes an item with its present files. Replaced ones go among the other files, where no collection system takes them for it.
func (e *export) writeItem(ctx context.Context, c *itemlist.Current, opening string, own *itemlist.Payload) (err error) {
	payloads := map[item.File]*itemlist.Payload{}
	for _, r := range c.Renditions {
		payload := own
		if r.Entry != c.Entry {
			if payload, err = e.c.Lists.OpenPayload(ctx, r.Record); err != nil {
				return err
			}
			defer func() { err = errors.Join(err, payload.Close()) }()
		}
		for _, f := range r.Item.Files {
			payloads[f] = payload
		}
	}
	open := func(f item.File) (io.ReadCloser, error) { return payloads[f].Open(f) }

	for _, r := range c.Renditions {
		if r.Entry != c.Entry && !r.Replaced {
			c.Description.Metadata = append(c.Description.Metadata, item.Element{Name: "新扫描件", Value: r.ID.String()})
		}
		for _, f := range r.ReplacedFiles() {
			name := path.Join(names.OtherFolder, c.ID.Record, "已替换-"+c.ID.String(), "原-"+plain(path.Base(f.Path)))
			if err := e.tree.copy(e.tree.paths.File(name), r.ID.String(), f, open); err != nil {
				return err
			}
		}
	}
	for _, conversion := range e.conversions[c.ID] {
		if err := e.writeConversion(ctx, conversion); err != nil {
			return err
		}
	}

	// Whoever reads the export orders files by their names, which say nothing about the order of several renditions.
	withFiles := slices.DeleteFunc(c.Renditions.Present(), func(part *itemlist.Entry) bool { return len(part.Item.Files) == 0 })
	numbered := len(withFiles) > 1 || c.Renditions.IsRearranged()
	if numbered {
		c.Description.Files = c.Renditions.Files()
	}
	return e.tree.item(c.ID, c.Description, numbered, opening, open)
}

// findConversions notes the centre's sound conversions of a record's items, unless the transfer has them as records of their own.
func (e *export) findConversions(ctx context.Context, rec *registrypb.Record) error {
	all, err := e.c.Records.ConversionRecords(ctx, rec)
	for _, conversion := range all {
		o, errOriginal := e.c.Lists.Original(conversion)
		differs, err := recordinfo.ConversionDiffers(e.c.Ledger.State(), conversion.GetSeq())
		if err := errors.Join(errOriginal, err); err != nil {
			return err
		}
		transferred := slices.ContainsFunc(e.x.GetRecords(), func(in *registrypb.TransferredRecord) bool { return in.GetSeq() == conversion.GetSeq() })
		if o.Converted == 0 || differs || transferred || !registry.MayHaveItemsInForce(conversion) {
			continue
		}

		var found []*itemlist.Current
		err = e.c.Lists.EachCurrent(ctx, conversion, func(c *itemlist.Current) error {
			if c.InForce() && visibility.Exportable(visibility.Of(conversion, c.ID.Ordinal, c.Item)) {
				found = append(found, c)
			}
			return nil
		})
		if err != nil || registry.Lost(conversion) || e.c.Retrieval.NoneWithheld(ctx, conversion) != nil { // it must not hold up its original
			e.omitted = append(e.omitted, conversion.GetNumber())
			continue
		}
		for _, c := range found {
			e.conversions[c.Of.ID()] = append(e.conversions[c.Of.ID()], c)
		}
	}
	return err
}

// writeConversion puts it among the other files, since it repeats its item's pages.
func (e *export) writeConversion(ctx context.Context, c *itemlist.Current) (err error) {
	payload, err := e.c.Lists.OpenPayload(ctx, c.Record)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, payload.Close()) }()

	folder, id := "转换件-", c.Of.ID()
	if replaced, _ := c.Replaced(); replaced { // an item with an unread scan is omitted
		folder = "已替换-"
	}
	for _, f := range c.Item.Files {
		name := e.tree.paths.File(path.Join(names.OtherFolder, id.Record, folder+id.String(), "转-"+plain(path.Base(f.Path))))
		if err := e.tree.copy(name, c.ID.String(), f, func(f item.File) (io.ReadCloser, error) { return payload.Open(f) }); err != nil {
			return err
		}
	}
	return nil
}

func (e *export) writeScanCertificates() error {
	for _, seq := range slices.Sorted(maps.Keys(e.scans)) {
		certificate, _, err := certificates.CertificateOf(e.c.Ledger.State(), e.c.Keys, e.scans[seq])
		if err == nil {
			err = e.tree.other(path.Join(e.scans[seq].GetNumber(), "登记证明.txt"), certificate)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
