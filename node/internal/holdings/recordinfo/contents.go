package recordinfo

import (
	"context"
	"errors"
	"slices"

	"google.golang.org/protobuf/encoding/protojson"

	"dengbei/node/internal/holdings/visibility"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// Summary describes the items that a record was registered with, without rows; nil if that is not known. Of a blocked record only their
// number, years and terms are.
func (s *Reader) Summary(ctx context.Context, rec *registrypb.Record) *item.Contents {
	if registry.Blocked(rec) {
		if f := s.KeptFigures(rec.GetSeq()); f.Items > 0 {
			return &item.Contents{Items: f.Items, Retention: f.Retention, FirstYear: f.Years[0], LastYear: f.Years[1]}
		}
		return nil
	}
	var sealed nodepb.SubmittedPackage
	if hidden, err := s.c.Keys.OpenRecord(rec); err == nil && protojson.Unmarshal([]byte(hidden.Fields[SealedHandover]), &sealed) == nil && sealed.GetContents() != nil {
		return rpc.ContentsOf(sealed.GetContents())
	}
	list, err := s.listOf(ctx, rec, wholeList)
	if err != nil {
		return nil
	}
	list.Rows = nil
	return &list.Contents
}

// Contents is [Reader.Summary] for several records, with the rows that can still be read. unlisted says why others cannot,
// unless a block is why.
func (s *Reader) Contents(ctx context.Context, all ...*registrypb.Record) (sum *item.Contents, unlisted []*nodepb.LaterEvent) {
	sum, known := &item.Contents{}, true
	for _, rec := range all {
		c := s.Summary(ctx, rec)
		var rows []item.Row
		if len(sum.Rows) < item.MaxRows && !registry.Blocked(rec) {
			var err error
			if rows, err = s.rowsOf(ctx, rec); errors.Is(err, registry.ErrDestroyed) {
				unlisted = append(unlisted, &nodepb.LaterEvent{AtMillis: rec.GetDestroyedAtMillis(), Kind: "list_destroyed", Subject: rec.GetNumber()})
			} else if err != nil {
				unlisted = append(unlisted, &nodepb.LaterEvent{Kind: "list_unread", Subject: rec.GetNumber()})
			}
		}
		if known = known && c != nil; known {
			c.Rows = rows
			sum.Merge(c)
		}
	}
	if !known {
		return nil, unlisted
	}
	s.DropPartial(sum, all)
	return sum, unlisted
}

// DropPartial takes out of the sum of some records what is not known of a blocked one. The others' values would pass for those of all.
func (s *Reader) DropPartial(sum *item.Contents, all []*registrypb.Record) {
	for _, rec := range all {
		if !registry.Blocked(rec) {
			continue
		}
		sum.Fonds = nil
		if s.KeptFigures(rec.GetSeq()).Retention == nil {
			sum.Retention = nil
		}
	}
}

// rowsOf returns the rows of a record's items as the caller may see them.
func (s *Reader) rowsOf(ctx context.Context, rec *registrypb.Record) ([]item.Row, error) {
	list, err := s.listOf(ctx, rec, onlyRows)
	if err != nil {
		return nil, err
	}

	caller, all := s.Caller(ctx, visibility.Paper), visibility.In(rec)
	var rows []item.Row
	for i, row := range list.Rows {
		_, restricted := slices.BinarySearch(list.Restricted, i)
		d := caller.Decide(all.With(0, &item.Item{Fonds: list.fondsOf(i), Restricted: restricted}))
		if !d.Allows(visibility.Description) {
			row.Code, row.Title = "", ""
		}
		if d.Allows(visibility.Existence) {
			rows = append(rows, row)
		}
	}
	return rows, nil
}

// TitleWithheld reports whether a list leaves an item's title out, whoever gets it.
func TitleWithheld(it *item.Item) bool {
	return !visibility.Anybody(visibility.Paper).Decide(visibility.Item{}.With(0, it)).Allows(visibility.Description)
}
