package recordinfo

import (
	"context"
	"slices"

	"google.golang.org/protobuf/encoding/protojson"

	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// Summary describes the items that a record was registered with, without rows; nil if that is not known. Of a blocked record only their
// number and years are.
func (s *Reader) Summary(ctx context.Context, rec *registrypb.Record) *item.Contents {
	if registry.Blocked(rec) {
		if f := s.KeptFigures(rec.GetSeq()); f.Items > 0 {
			return &item.Contents{Items: f.Items, FirstYear: f.Years[0], LastYear: f.Years[1]}
		}
		return nil
	}
	var sealed nodepb.SubmittedPackage
	if hidden, err := s.c.Keys.OpenRecord(rec); err == nil && protojson.Unmarshal([]byte(hidden.Fields[SealedHandover]), &sealed) == nil && sealed.GetContents() != nil {
		return rpc.ContentsOf(sealed.GetContents())
	}
	c := &item.Contents{}
	if s.c.Items.Each(ctx, rec, func(_ item.ID, it *item.Item) error { c.Add(it); return nil }) != nil {
		return nil
	}
	return c
}

// Contents is [Reader.Summary] for several records, with the rows that can still be read.
func (s *Reader) Contents(ctx context.Context, all ...*registrypb.Record) *item.Contents {
	sum := &item.Contents{}
	for _, rec := range all {
		c := s.Summary(ctx, rec)
		if c == nil {
			return nil
		}
		add := func(_ item.ID, it *item.Item) error { c.AddRow(it, TitleWithheld(ctx, it)); return nil }
		if len(sum.Rows) < item.MaxRows && !registry.Blocked(rec) && s.c.Items.Each(ctx, rec, add) != nil {
			c.Rows = nil
		}
		sum.Merge(c)
	}
	if slices.ContainsFunc(all, registry.Blocked) { // the others' values would pass for those of all
		sum.Fonds, sum.Retention = nil, nil
	}
	return sum
}

// TitleWithheld reports whether lists for the caller leave an item's title out. Papers change hands, so that of a trade secret is in none.
func TitleWithheld(ctx context.Context, it *item.Item) bool {
	return it.TradeSecret || it.Restricted && rpc.CallerOf(ctx).Limits.PublicOnly
}
