package viewer

import (
	"context"
	"errors"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/visibility"
	"dengbei/node/rpc"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// eachDescribable visits the items of a record whose description the limits of the caller's account allow.
func (s *Server) eachDescribable(ctx context.Context, rec *registrypb.Record, visit func(*item.Item)) error {
	caller := s.c.Records.Caller(ctx, visibility.Look)
	return s.c.Lists.EachCurrent(ctx, rec, func(c *itemlist.Current) error {
		id, it := c.ID, c.Item
		if caller.Decide(visibility.Of(rec, id.Ordinal, it)).WithinLimits() {
			visit(it)
		}
		return nil
	})
}

// describable keeps the files of a record to those of such items. If there are others, it drops the findings, which may quote them.
func (s *Server) describable(ctx context.Context, rec *registrypb.Record, files fileList) (kept fileList, _ error) {
	if err := s.c.Records.WhollyWithin(ctx, rec); !errors.Is(err, rpc.ErrDenied) {
		return files, err
	}

	paths := map[string]bool{}
	err := s.eachDescribable(ctx, rec, func(it *item.Item) {
		for _, f := range it.Files {
			paths[f.FullPath()] = !it.Accompanying
		}
	})
	for _, f := range files {
		if paths[f.path] {
			f.findings = nil
			kept = append(kept, f)
		}
	}
	return kept, err
}
