package itemlist

import (
	"context"
	"io"

	"dengbei/node/internal/store/storage"
	"dengbei/registry/inspection/delivery"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// Preview is [Survey] with the digests of all files, for which it reads the members of a container.
func Preview(ctx context.Context, rec *intake.Record, origin Origin, open func(path string) (io.ReadCloser, error), visit func(*item.Item)) error {
	return describe(ctx, rec, delivery.TreeOf(rec, open), func(it, _ *item.Item) error {
		it.Fonds = origin.fondsOf(it)
		visit(it)
		return nil
	})
}

// EachArrived is [Lists.EachCurrent], also for a new record whose list lies in its snapshot and is not registered yet.
func (l *Lists) EachArrived(ctx context.Context, rec *registrypb.Record, visit func(*Current) error) error {
	if _, err := l.ledger.State().ItemRootOf(rec.GetSeq()); err == nil || storage.NotDestroyed(rec) != nil {
		return l.EachCurrent(ctx, rec, visit)
	}
	_, err := l.readStored(ctx, rec.GetRepository(), rec.GetSnapshot(), rec, func(ordinal int, line []byte) error {
		it, err := parse(rec, line)
		if err != nil {
			return err
		}
		return visit(newCurrent(&Entry{ID: item.ID{Record: rec.GetNumber(), Ordinal: ordinal}, Item: it, Record: rec}, itemScans{}, false))
	})
	return err
}
