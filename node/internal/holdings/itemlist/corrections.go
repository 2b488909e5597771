package itemlist

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/restore"
	"dengbei/node/internal/holdings/certificates"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/internal/store/snapshotpath"
	"dengbei/node/internal/store/storage"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// CorrectionPaths returns what has to leave the snapshots with a record. A path that never existed is left out: beside a lost snapshot it
// would leave the order's paper open. The answer holds only while the repository has no other writer.
func CorrectionPaths(state *registry.State, rec *registrypb.Record) []string {
	if now, err := state.BehindBlock(rec.GetSeq()); err == nil && now.GetCorrections() == 0 {
		return nil
	}
	return []string{snapshotpath.CorrectionsOf(rec)}
}

// WriteCorrected appends a corrected item to the corrections of its record.
func WriteCorrected(w io.Writer, it *item.Item) error {
	whole := *it
	whole.Files = nil
	return item.WriteShown(w, &whole, shownCorrected(it))
}

// shownCorrected returns a corrected item as its proof shows it. That has no officer and no reason, and no title or element that was not
// corrected: these may name the item's container.
func shownCorrected(it *item.Item) *item.Item {
	shown := Described(it)
	shown.Correction = &item.Correction{Ordinal: it.Correction.Ordinal}
	if it.Title == it.Revisions()[0].Before.Title {
		shown.Title = ""
	}
	for _, r := range it.Revisions() {
		shown.Correction.Revisions = append(shown.Correction.Revisions, item.Revision{AtMillis: r.AtMillis})
		for _, c := range r.Changes {
			shown.Metadata = slices.DeleteFunc(shown.Metadata, func(e item.Element) bool { return e.Name == c.Name })
			shown.Metadata = append(shown.Metadata, item.Element{Name: c.Name, Value: c.To})
		}
	}
	return shown
}

// corrections is what can be read of a record's corrections. The zero value has none.
type corrections struct {
	list  *registrypb.Corrections // the newest that could be read
	tree  *item.Tree
	lines map[int]correctedLine // by the item's ordinal

	lost []*registrypb.Corrections // those after list, newest first
}

type correctedLine struct {
	place  int
	proved []byte
	item   *item.Item
}

// readCorrections passes over lists that are lost, since the record's files do not depend on them. One that may still be read is an error.
func (l *Lists) readCorrections(ctx context.Context, rec *registrypb.Record) (*corrections, error) {
	if !l.ledger.State().Keeps(l.cfg.Centre, rec) || storage.NotDestroyed(rec) != nil { // reading its items says so
		return &corrections{}, nil
	}
	all, err := l.ledger.State().CorrectionsOf(rec.GetSeq())
	if err != nil {
		return nil, err
	}

	for i, list := range all {
		c, err := l.readCorrectionList(ctx, rec, list)
		switch {
		case err == nil:
			c.lost = all[:i]
			return c, nil
		case ctx.Err() != nil:
			return nil, ctx.Err()
		case errors.Is(err, rpc.ErrVolume) || !errors.Is(filestore.Unreadable(err), rpc.ErrLost):
			return nil, fmt.Errorf("corrections of record %s: %w", rec.GetNumber(), err)
		}
	}
	return &corrections{lost: all}, nil
}

func (l *Lists) readCorrectionList(ctx context.Context, rec *registrypb.Record, list *registrypb.Corrections) (*corrections, error) {
	m, err := l.ledger.State().DerivedBackup(list.GetManifest())
	if err != nil {
		return nil, err
	}
	own, err := l.repos.Readable(ctx, m.GetRepository())
	if err != nil {
		return nil, err
	}
	snapshot, err := digest.Parse(m.GetSnapshot())
	if err != nil {
		return nil, err
	}
	f, err := restore.OpenFile(ctx, own.Repo, snapshot, snapshotpath.CorrectionsOf(rec))
	if err != nil {
		return nil, err
	}
	defer f.Close()

	c := &corrections{list: list, lines: map[int]correctedLine{}}
	c.tree, err = item.Read(f, func(place int, line []byte) error {
		it, err := item.Parse(line)
		if err != nil {
			return err
		}
		if len(it.Revisions()) == 0 || slices.ContainsFunc(it.Revisions(), func(r item.Revision) bool { return r.Before == nil }) {
			return item.ErrMalformed
		}
		c.lines[it.Correction.Ordinal] = correctedLine{place, bytes.Clone(item.Proved(line)), it}
		return nil
	})
	if err == nil && c.tree.Root() != [32]byte(list.GetRoot()) {
		err = digest.ErrMismatch
	}
	return c, err
}

// applyTo returns a registered item with its corrections.
func (c *corrections) applyTo(it *item.Item, ordinal int) *item.Item {
	if line, ok := c.lines[ordinal]; ok {
		corrected := *line.item
		corrected.Files = it.Files
		it = &corrected
	}
	return it
}

// applyLostTo adds a revision for each correction of an item that is lost.
func (c *corrections) applyLostTo(it *item.Item, ordinal int) {

	for _, list := range slices.Backward(c.lost) {
		if !hasOrdinal(list.GetItems(), ordinal) {
			continue
		}
		lost := item.Revision{AtMillis: list.GetRegisteredAtMillis(), Replaces: list.GetReplaces(), Before: Described(it), Lost: true}
		it.Correction = &item.Correction{Ordinal: ordinal, Revisions: append(slices.Clone(it.Revisions()), lost)}

		// Nobody knows any more how far it was closed, or how long it is kept.
		if hasOrdinal(list.GetClosed(), ordinal) {
			it.TradeSecret, it.Restricted = true, true
		}
		if hasOrdinal(list.GetExtended(), ordinal) {
			it.Retention = item.Permanent
		}
	}
}

func (c *corrections) proofOf(ordinal int) certificates.CorrectedLine {
	line, ok := c.lines[ordinal]
	if !ok {
		return certificates.CorrectedLine{}
	}
	return certificates.CorrectedLine{List: c.list, Line: line.proved, Path: c.tree.Prove(line.place)}
}

// CorrectedAfter returns when an item was last corrected, in milliseconds, if that was after a position of the log; else 0.
func (l *Lists) CorrectedAfter(rec *registrypb.Record, ordinal int, seq uint64) (int64, error) {
	h, err := l.History(rec.GetSeq())
	if list := h.Corrected[ordinal]; list.GetSeq() > seq {
		return list.GetRegisteredAtMillis(), nil
	}
	return 0, err
}

// RestrictedByCorrection reports whether a correction has ever given an item a stricter label or a longer term.
func (l *Lists) RestrictedByCorrection(rec *registrypb.Record, ordinal int) (bool, error) {
	h, err := l.History(rec.GetSeq())
	return h.Closed[ordinal] != nil || h.Extended[ordinal] != nil, err
}

func hasOrdinal(ordinals []uint32, ordinal int) bool {
	_, ok := slices.BinarySearch(ordinals, uint32(ordinal))
	return ok
}
