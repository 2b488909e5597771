package itemlist

import (
	"bufio"
	"context"
	"errors"
	"io"
	"slices"

	"dengbei/node/internal/store/storage"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// Label is how far an item is closed.
type Label struct {
	TradeSecret bool `json:"trade_secret,omitempty"`
	Restricted  bool `json:"restricted,omitempty"`
}

// Relabel writes a new list once more, with at least some labels, by ordinal. They then hold before any correction is registered.
func (s *Spool) Relabel(list storage.File, labels map[int]Label) (storage.File, error) {
	out := io.NewOffsetWriter(s.file, s.size)
	w := bufio.NewWriter(out)
	_, err := item.Read(list.Content, func(ordinal int, line []byte) error { return writeLabelled(w, line, labels[ordinal]) })
	if err := errors.Join(err, w.Flush()); err != nil {
		return storage.File{}, err
	}

	size, err := out.Seek(0, io.SeekCurrent)
	list.Content = io.NewSectionReader(s.file, s.size, size)
	s.size += size
	return list, err
}

func writeLabelled(w io.Writer, line []byte, least Label) error {
	it, err := item.Parse(line)
	if err != nil {
		return err
	}
	it.TradeSecret, it.Restricted = it.TradeSecret || least.TradeSecret, it.Restricted || least.Restricted

	var shown *item.Item
	if proved := item.Proved(line); !slices.Equal(proved, line) {
		if shown, err = item.Parse(proved); err != nil {
			return err
		}
		shown.TradeSecret, shown.Restricted = it.TradeSecret, it.Restricted
	}
	return item.WriteShown(w, it, shown)
}

// EachDescribed gives visit the items of a record as they were registered and as they are corrected. It reads no scans.
func (l *Lists) EachDescribed(ctx context.Context, rec *registrypb.Record, visit func(ordinal int, first, now *item.Item)) error {
	return l.each(ctx, rec, func(e *Entry) error {
		visit(e.ID.Ordinal, e.WithoutCorrection().Item, e.Item)
		return nil
	})
}

// ScansIn returns those of a record of scans in its order, also if it was cancelled.
func (l *Lists) ScansIn(ctx context.Context, rec *registrypb.Record) (all []Rendition, _ error) {
	err := l.each(ctx, rec, func(e *Entry) error {
		all = append(all, scanOf(e))
		return nil
	})
	return all, err
}
