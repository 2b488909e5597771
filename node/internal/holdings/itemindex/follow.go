package itemindex

import (
	"bytes"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"

	"dengbei/registry/catalogue"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// Log is the registry's state. Each list has at most limit entries of all centres, in the order of the log from position seq on.
type Log interface {
	Size() uint64
	Records(seq uint64, limit int) ([]*registrypb.Record, error)
	ItemRoots(seq uint64, limit int) ([]*registrypb.ItemRoot, error)
	Corrections(seq uint64, limit int) ([]*registrypb.Corrections, error)
	// Ended returns records in the order of the notices that ended them.
	Ended(seq uint64, limit int) ([]*registrypb.Record, error)
	// Assigned is [registry.Reader.Assigned].
	Assigned(after uint64, limit int) ([]*registrypb.Record, uint64, error)
	// Sync makes what was read durable, so that the index is not ahead of the log after a crash.
	Sync() error
}

// errOtherLog is returned inside an operation if the log is not the one that filled the index, which is then emptied.
var errOtherLog = fmt.Errorf("the log has shrunk or was replaced: %w", catalogue.ErrOutdated)

// logBatch is how many entries of each kind are read at once.
const logBatch = 512

// span is the part of the log between the watermark and next.
type span struct {
	centres    []string // whose records are indexed, this one first
	from, next uint64
	last       bool // next was the log's size
	records    []*registrypb.Record
	roots      []*registrypb.ItemRoot
	corrected  []*registrypb.Corrections
	ended      []*registrypb.Record
	assigned   []*registrypb.Record
	place      uint64 // of the last assignment
}

func endedAt(r *registrypb.Record) uint64 { return r.GetEnded().GetSeq() }

// readSpan returns the next part of the log that the index has not seen.
func (x *Index) readSpan(tx *sql.Tx) (s span, err error) {
	log := x.opts.Log()
	if s.centres = []string{x.opts.Centre}; x.opts.TakenOver != nil {
		s.centres = append(s.centres, x.opts.TakenOver()...)
	}
	var recordSeq, rootSeq uint64
	var recordMark, rootMark []byte
	err = tx.QueryRow("SELECT watermark, ifnull(record_seq, 0), record_mark, ifnull(root_seq, 0), root_mark FROM progress").
		Scan(&s.from, &recordSeq, &recordMark, &rootSeq, &rootMark)
	if err != nil {
		return s, err
	}
	size := log.Size()
	record, errRecord := log.Records(recordSeq, 1)
	root, errRoot := log.ItemRoots(rootSeq, 1)
	if err := errors.Join(errRecord, errRoot, s.readAssigned(tx, log)); err != nil {
		return s, err
	}
	if s.from > size || recordMark != nil && (len(record) == 0 || !bytes.Equal(s.markOf(record[0]), recordMark)) ||
		rootMark != nil && (len(root) == 0 || !bytes.Equal(root[0].GetRoot(), rootMark)) {
		return s, errOtherLog
	}
	if s.next, s.last = size, true; s.from == size {
		return s, nil
	}
	var errEnded, errCorrected error
	s.corrected, errCorrected = log.Corrections(s.from, logBatch)
	s.records, errRecord = log.Records(s.from, logBatch)
	s.roots, errRoot = log.ItemRoots(s.from, logBatch)
	s.ended, errEnded = log.Ended(s.from, logBatch)
	s.next = min(size, reach(s.records, (*registrypb.Record).GetSeq), reach(s.roots, (*registrypb.ItemRoot).GetSeq), reach(s.ended, endedAt))
	s.next = min(s.next, reach(s.corrected, (*registrypb.Corrections).GetSeq))
	s.last = s.next == size
	s.records = before(s.next, s.records, (*registrypb.Record).GetSeq)
	s.roots = before(s.next, s.roots, (*registrypb.ItemRoot).GetSeq)
	s.corrected = before(s.next, s.corrected, (*registrypb.Corrections).GetSeq)
	s.ended = before(s.next, s.ended, endedAt)
	return s, errors.Join(errRecord, errRoot, errEnded, errCorrected)
}

// reach returns the position up to which a list from the log is complete.
func reach[T any](list []T, seq func(T) uint64) uint64 {
	if len(list) < logBatch {
		return maxSeq
	}
	return seq(list[len(list)-1]) + 1
}

func before[T any](next uint64, list []T, seq func(T) uint64) []T {
	if i := slices.IndexFunc(list, func(v T) bool { return seq(v) >= next }); i >= 0 {
		return list[:i]
	}
	return list
}

func (s span) markOf(r *registrypb.Record) []byte {
	return fmt.Appendf(nil, "%d %s %x%s", r.GetSeq(), r.GetNumber(), r.GetSubmission(), strings.Join(s.centres[1:], ""))
}

// Follow notes the records, item roots and notices that are new in the log. It reads no item list: see [Index.Waiting].
// It begins again if the log is not the one that filled the index.
func (x *Index) Follow(ctx context.Context) error {
	for emptied := false; ; {
		s, err := view(ctx, x, x.readSpan)
		if err == nil && (s.next > s.from || len(s.assigned) > 0) {
			if err = x.opts.Log().Sync(); err == nil {
				err = x.update(ctx, func(w *writer) error { return x.note(w, s) })
			}
		}
		switch {
		case errors.Is(err, errEmptied) && !emptied:
			emptied = true
		case err != nil:
			return fmt.Errorf("follow the log: %w", err)
		case s.last && len(s.assigned) == 0:
			return nil
		}
	}
}

func (x *Index) note(w *writer, s span) error {
	var watermark uint64
	if err := w.tx.QueryRow("SELECT watermark FROM progress").Scan(&watermark); err != nil {
		return err
	}
	if watermark != s.from {
		return errEmptied
	}
	for _, r := range s.records {
		if slices.Contains(s.centres, r.GetAuthority()) {
			w.exec("INSERT OR IGNORE INTO unit VALUES (?)", r.GetRegistrant())
			w.exec("INSERT INTO record VALUES (?, ?, ?, NULL, 0)", r.GetSeq(), r.GetNumber(), r.GetRegistrant())
			w.exec("INSERT INTO waiting VALUES (?, ?, ?, NULL)", r.GetSeq(), r.GetRegistrant(), r.GetRegisteredAtMillis())
		}
	}
	for _, r := range slices.Concat(s.assigned, s.records) {
		if slices.Contains(s.centres, r.GetAuthority()) && len(r.GetAssignments()) > 0 {
			if err := w.assign(r); err != nil {
				return err
			}
		}
	}
	for _, r := range s.assigned {
		if err := w.keepLeftOut(r); err != nil {
			return err
		}
	}
	w.exec("INSERT OR IGNORE INTO assigned_place VALUES (?)", s.place)
	for _, root := range s.roots { // those of other centres match no row
		if err := w.discard(root.GetRecord()); err != nil {
			return err
		}
		w.exec("UPDATE record SET root = ? WHERE seq = ?", root.GetSeq(), root.GetRecord())
		w.exec("INSERT OR REPLACE INTO waiting SELECT seq, "+keeperOf+", 0, 0 FROM record r WHERE seq = ? AND NOT destroyed", root.GetRecord())
	}
	for _, r := range s.ended {
		if !slices.Contains(s.centres, r.GetAuthority()) {
			continue
		}
		if err := w.end(r); err != nil {
			return err
		}
		if r.GetEnded().GetKind() != uint32(tlog.LeafDestruction) {
			continue
		}
		if err := x.forgetInherited(w, r.GetSeq()); err != nil {
			return err
		}
	}
	if err := errors.Join(w.noteCorrections(s), x.refreshVersions(w, s.changedRecords())); err != nil {
		return err
	}
	if n := len(s.records); n > 0 {
		w.exec("UPDATE progress SET record_seq = ?, record_mark = ?", s.records[n-1].GetSeq(), s.markOf(s.records[n-1]))
	}
	if n := len(s.roots); n > 0 {
		w.exec("UPDATE progress SET root_seq = ?, root_mark = ?", s.roots[n-1].GetSeq(), s.roots[n-1].GetRoot())
	}
	w.exec("UPDATE progress SET watermark = ?", s.next)
	return nil
}

func (w *writer) end(r *registrypb.Record) (err error) {
	if r.GetEnded().GetKind() == uint32(tlog.LeafDestruction) {
		err = w.destroy(r.GetSeq())
	} else {
		_, err = w.uncount(r.GetSeq())
	}
	w.exec("INSERT OR IGNORE INTO ended VALUES (?)", r.GetSeq())
	if x := r.GetScanOf(); x != nil { // which may never have been indexed
		w.refreshRecord(x.GetSeq())
	}
	if err := errors.Join(err, w.refreshLinked(r.GetSeq())); err != nil {
		return err
	}
	return w.keepLeftOut(r)
}

// Destroy is for a record that was superseded or cancelled before its destruction, of which the log has no second notice.
func (x *Index) Destroy(ctx context.Context, seq uint64) error {
	return x.update(ctx, func(w *writer) error {
		var known bool
		if err := w.tx.QueryRow("SELECT EXISTS (SELECT 1 FROM record WHERE seq = ? AND destroyed != 1)", seq).Scan(&known); err != nil || !known {
			return err
		}
		return errors.Join(w.destroy(seq), x.forgetInherited(w, seq))
	})
}

func (w *writer) destroy(seq uint64) error {
	err := w.discard(seq)
	w.exec("UPDATE record SET destroyed = 1 WHERE seq = ?", seq)
	w.exec("DELETE FROM waiting WHERE seq = ?", seq)
	return err
}

// discard hides a record's items at once, and leaves their deletion to [Index.Purge].
func (w *writer) discard(seq uint64) error {
	items, err := w.uncount(seq)
	w.exec("DELETE FROM question WHERE id BETWEEN ? AND ?", keyOf(seq, 0), keyOf(seq, maxOrdinal))
	if items > 0 {
		w.dropScans(keyOf(seq, 0), keyOf(seq, maxOrdinal))
		w.exec("INSERT OR IGNORE INTO purging VALUES (?)", seq)
		w.exec("DELETE FROM pending WHERE id BETWEEN ? AND ?", keyOf(seq, 0), keyOf(seq, maxOrdinal))
		return errors.Join(err, w.refreshLinked(seq))
	}
	return err
}
