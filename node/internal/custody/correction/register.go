package correction

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"

	"dengbei/node/internal/holdings/filelist"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/store/snapshotpath"
	"dengbei/node/internal/store/storage"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// recordsPerBackup bounds the lists that are in memory at once.
const recordsPerBackup = 32

// recordChanges is the part of a batch that is about one record.
type recordChanges struct {
	record   *registrypb.Record
	metadata map[int][]item.Element // by ordinal
}

// draft is the next list of a record's corrections.
type draft struct {
	record  *registrypb.Record
	entry   *registrypb.Corrections
	content bytes.Buffer
	voiding []uint32 // the items whose appraisals do not hold any more
}

// apply returns the IDs of the appraisals that it has stopped.
func (s *Service) apply(ctx context.Context, b Batch) (stopped []string, _ error) {
	if !validReason(b.Reason) || len(b.Officers) == 0 {
		return nil, message.New("correction.request").Wrap(rpc.ErrInvalid)
	}
	backups, err := s.divide(b.Changes)
	if err != nil || len(backups) == 0 {
		return nil, err
	}

	err = s.c.Files.Assign(func(a *filelist.Assignment) (err error) {
		b.codes = codesOf(a, b.Changes)
		stopped, err = s.registerAll(ctx, b, backups)
		return err
	})
	return stopped, err
}

func (s *Service) registerAll(ctx context.Context, b Batch, backups [][]recordChanges) (stopped []string, _ error) {
	// The first backup is checked when it is made.
	for _, changes := range slices.Concat(backups[1:]...) {
		if _, err := s.draft(ctx, b, changes); err != nil {
			return nil, err
		}
	}

	for _, records := range backups {
		ids, err := s.register(ctx, b, records)
		if err != nil {
			return nil, err
		}
		stopped = append(stopped, ids...)
	}
	return stopped, nil
}

// divide groups changes by record, and the records by backup.
func (s *Service) divide(changes []Change) (backups [][]recordChanges, _ error) {
	byNumber, byRepository := map[string]recordChanges{}, map[string][]recordChanges{}
	for _, c := range changes {
		x, ok := byNumber[c.ID.Record]
		if !ok {
			rec, err := s.c.Ledger.State().RecordByNumber(c.ID.Record)
			if err != nil {
				return nil, err
			}
			x = recordChanges{rec, map[int][]item.Element{}}
			byNumber[c.ID.Record] = x
			byRepository[rec.GetRepository()] = append(byRepository[rec.GetRepository()], x)
		}
		if _, twice := x.metadata[c.ID.Ordinal]; twice {
			return nil, fmt.Errorf("two corrections of item %s: %w", c.ID, rpc.ErrInvalid)
		}
		x.metadata[c.ID.Ordinal] = c.Metadata
	}

	for _, id := range slices.Sorted(maps.Keys(byRepository)) {
		records := byRepository[id]
		slices.SortFunc(records, func(a, b recordChanges) int { return cmp.Compare(a.record.GetSeq(), b.record.GetSeq()) })
		backups = slices.AppendSeq(backups, slices.Chunk(records, recordsPerBackup))
	}
	return backups, nil
}

// draft checks the changes of one record, and writes them with the corrections that it has.
func (s *Service) draft(ctx context.Context, b Batch, changes recordChanges) (*draft, error) {
	rec := changes.record
	label, err := s.labelOf(rec)
	if err != nil {
		return nil, err
	}
	d := &draft{record: rec, entry: &registrypb.Corrections{Record: rec.GetSeq(), Replaces: rec.GetCorrections()}}
	base := item.Revision{AtMillis: s.c.Ledger.Now().UnixMilli(), Replaces: rec.GetCorrections(), Officers: b.Officers, Reason: b.Reason}
	base.FromSource = b.TakeOver != nil

	items, err := s.listedAgain(ctx, changes)
	if err != nil {
		return nil, err
	}

	write := func(id item.ID, it *item.Item) error {
		metadata, isChanged := changes.metadata[id.Ordinal]
		if isChanged && b.TakeOver != nil && len(it.Revisions()) != b.TakeOver.Revisions[id] {
			b.TakeOver.Overtaken(id)
		} else if isChanged {
			r, err := s.revise(rec, label, id, it, metadata)
			if err == nil {
				if err := b.codes.compare(ctx, r); err != nil {
					return err
				}
				err = b.mayShareCode(r)
			}
			if err == nil {
				it, err = d.add(r, base)
			} else if b.Refused != nil {
				b.Refused(id)
				err = nil
			}
			if err != nil {
				return err
			}
		}
		if !itemlist.HasOwnCorrection(it) {
			return nil
		}
		return itemlist.WriteCorrected(&d.content, it)
	}
	for _, c := range items {
		if err := write(c.ID, c.Item); err != nil {
			return nil, err
		}
	}
	return d, nil
}

// listedAgain returns the items that the next list may have: those that change, and those that were corrected before. No other is read,
// so that a long record costs no more.
func (s *Service) listedAgain(ctx context.Context, changes recordChanges) ([]*itemlist.Current, error) {
	history, err := s.c.Lists.History(changes.record.GetSeq())
	if err != nil {
		return nil, err
	}

	ordinals := slices.AppendSeq(slices.Collect(maps.Keys(history.Corrected)), maps.Keys(changes.metadata))
	slices.Sort(ordinals)
	return s.c.Lists.FindCurrent(ctx, changes.record, slices.Compact(ordinals)...)
}

// add notes a revised item, and returns it with its history.
func (d *draft) add(r *revised, revision item.Revision) (*item.Item, error) {
	if r.changesNothing() {
		return r.old, nil
	}
	takesTwo := len(r.effects(revision.Reason)) > 0
	if takesTwo && len(slices.Compact(slices.Clone(revision.Officers))) < 2 {
		return nil, message.New("correction.two_officers", "item", r.id.String()).Wrap(rpc.ErrDenied)
	}

	// The precautions for a lost correction are no measure: the list before it may come into use again.
	ordinal, known := uint32(r.id.Ordinal), itemlist.LastKnown(r.old)
	extended := itemlist.MayEndEarlier(known, r.now)
	d.entry.Items = append(d.entry.Items, ordinal)
	if endsOpening(r.now, known) {
		d.entry.Closed = append(d.entry.Closed, ordinal)
	}
	if extended {
		d.entry.Extended = append(d.entry.Extended, ordinal)
	}
	if takesTwo || extended {
		d.voiding = append(d.voiding, ordinal)
	}

	revision.Changes, revision.Before, revision.ShortensTerm = r.changes, known, itemlist.MayEndEarlier(r.now, known)
	r.now.Correction = &item.Correction{Ordinal: r.id.Ordinal, Revisions: append(slices.Clone(r.old.Revisions()), revision)}
	return r.now, nil
}

// register corrects records of one repository with one backup and one command.
func (s *Service) register(ctx context.Context, b Batch, records []recordChanges) (stopped []string, _ error) {
	var drafts []*draft
	for _, changes := range records {
		d, err := s.draft(ctx, b, changes)
		if err != nil {
			return nil, err
		}
		if len(d.entry.GetItems()) > 0 {
			drafts = append(drafts, d)
		}
	}
	if len(drafts) == 0 {
		return nil, nil
	}

	var changedTerms []uint64
	for _, d := range drafts {
		if err := s.sign(d); err != nil {
			return nil, err
		}
		if len(d.voiding) == 0 {
			continue
		}
		ids, err := s.c.Preservation.BeforeCorrection(ctx, d.record, d.voiding, b.Officers[0])
		if err != nil {
			return nil, err
		}
		stopped, changedTerms = append(stopped, ids...), append(changedTerms, d.record.GetSeq())
	}

	defer s.c.Preservation.NoteEnds(ctx, changedTerms...)
	if err := s.endApprovals(ctx, b, drafts); err != nil {
		return nil, err
	}
	return stopped, s.store(ctx, drafts)
}

// endApprovals ends the requests for the items that drafts make stricter: their approvers have not seen that label.
func (s *Service) endApprovals(ctx context.Context, b Batch, drafts []*draft) error {
	var closed []item.ID
	for _, d := range drafts {
		for _, ordinal := range d.entry.GetClosed() {
			closed = append(closed, item.ID{Record: d.record.GetNumber(), Ordinal: int(ordinal)})
		}
	}
	if len(closed) == 0 {
		return nil
	}

	uses, err := s.c.Retrieval.EndApprovals(ctx, b.Officers[0], closed)
	if err == nil && b.uses != nil {
		b.uses.Ended, b.uses.Remaining = append(b.uses.Ended, uses.GetEnded()...), append(b.uses.Remaining, uses.GetRemaining()...)
	}
	return err
}

func (s *Service) sign(d *draft) error {
	tree, err := item.Read(bytes.NewReader(d.content.Bytes()), nil)
	if err != nil {
		return err
	}
	root := tree.Root()

	d.entry.Root = root[:]
	d.entry.Signature, err = s.c.Keys.SignNow(s.c.Ledger.State(), func(origin string) []byte {
		return tlog.CorrectionsStatement(origin, d.record.GetNumber(), d.record.GetSeq(), d.entry.GetReplaces(), root)
	})
	return err
}

// store syncs and reads back the backup before its command is proposed. A crash in between leaves unregistered files, which the next
// backup deletes.
func (s *Service) store(ctx context.Context, drafts []*draft) error {
	return s.c.Storage.Rewrite(ctx, drafts[0].record.GetRepository(), func(w *storage.Rewriter) error {
		var batch storage.Batch
		var entries []*registrypb.Corrections
		for _, d := range drafts {
			rec, err := s.c.Ledger.State().RecordBySeq(d.record.GetSeq())
			if err != nil {
				return err
			}
			if err := storage.NotDestroyed(rec); err != nil { // no order can come in between any more
				return err
			}

			content := io.NewSectionReader(bytes.NewReader(d.content.Bytes()), 0, int64(d.content.Len()))
			batch.Files = append(batch.Files, storage.File{Path: snapshotpath.CorrectionsOf(rec), Content: content})
			entries = append(entries, d.entry)
		}
		return w.AppendDerived(ctx, batch, func(m *registrypb.Manifest) *registrypb.Command { return s.command(m, entries) })
	})
}
