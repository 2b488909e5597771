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
	"dengbei/registry/item"
	names "dengbei/registry/transfer"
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
		for i := 0; r.Replaced && i < len(r.Item.Files); i++ {
			f := r.Item.Files[i]
			name := path.Join(names.OtherFolder, c.ID.Record, "已替换-"+c.ID.String(), "原-"+plain(path.Base(f.Path)))
			if err := e.tree.copy(e.tree.paths.File(name), r.ID.String(), f, open); err != nil {
				return err
			}
		}
	}
	return e.tree.item(c.ID, c.Description, opening, open)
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
