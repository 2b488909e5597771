package itemlist

import (
	"context"
	"errors"
	"io"

	"dengbei/node/rpc"
	"dengbei/registry/delivery"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// Preview is [Survey] with the digests of all files, for which it reads the members of a container.
func Preview(ctx context.Context, rec *intake.Record, origin Origin, open func(path string) (io.ReadCloser, error), visit func(*item.Item)) error {
	return describe(ctx, rec, delivery.Tree{Files: rec.Files, Open: open}, func(it, _ *item.Item) error {
		it.Fonds = origin.fondsOf(it)
		visit(it)
		return nil
	})
}

// EachArrived is [Lists.Each], also for a new record whose list lies in its snapshot and is not registered yet.
func (l *Lists) EachArrived(ctx context.Context, rec *registrypb.Record, visit func(item.ID, *item.Item) error) error {
	if err := l.Each(ctx, rec, visit); !errors.Is(err, rpc.ErrNotPublished) {
		return err
	}
	_, err := l.readStored(ctx, rec.GetRepository(), rec.GetSnapshot(), rec, func(ordinal int, line []byte) error {
		it, err := parse(rec, line)
		if err != nil {
			return err
		}
		return visit(item.ID{Record: rec.GetNumber(), Ordinal: ordinal}, it)
	})
	return err
}
