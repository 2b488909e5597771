package opening

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// A corrected item stays opened, and its new description is due for review. Until then the public catalogue has it only if the
// published fields are as they were reviewed.

// reviewed is a record with the positions of its newest corrections, and of the newest notice that has ended one of its scans.
type reviewed struct {
	record, corrections, scansEnded, versions uint64

	unread string // items with unread pages have an event of their own
}

// reviewedDescription returns an item as it was described when it was decided on, or nil if that description is lost.
func (d *decision) reviewedDescription(it *item.Item) *item.Item {
	seen := it.Revisions()
	isUnseen := func(r item.Revision) bool {
		if r.Inherited {
			return d.Versions == 0
		}
		return r.Replaces >= d.Corrections
	}
	if next := slices.IndexFunc(seen, isUnseen); next >= 0 {
		before := *seen[next].Before
		if it.IsNotDigitised() {
			before.Metadata = []item.Element{{Name: item.DigitisationElement, Value: item.NotDigitised}}
		}
		it, seen = &before, seen[:next]
	}

	if len(seen) > 0 && seen[len(seen)-1].Lost {
		return nil
	}
	return it
}

// Reviewed reports whether the last decision on an item has seen all its corrections.
func (s *Service) Reviewed(ctx context.Context, e *itemlist.Entry) (bool, error) {
	if e.Item.Correction == nil {
		return true, nil
	}
	last, err := s.decisions(ctx, e.Record)
	d := last[e.ID.Ordinal]
	return d != nil && d.reviewedDescription(e.Item) == e.Item, err
}

// isReviewedWhole reports whether an opened item still has the description that was reviewed, and no scan that is not opened.
// openedScans keeps [Service.Opened] by the position of a record.
func (s *Service) isReviewedWhole(ctx context.Context, c *itemlist.Current, d *decision, openedScans map[uint64]map[int]bool) (_ bool, err error) {
	if d.reviewedDescription(c.Item) != c.Item || c.Unread != nil {
		return false, nil
	}

	for _, part := range c.Renditions.Present() {
		if part.ID == c.ID {
			continue
		}
		seq := part.Record.GetSeq()
		if openedScans[seq] == nil {
			openedScans[seq], err = s.Opened(ctx, part.Record)
		}
		if err != nil || !openedScans[seq][part.ID.Ordinal] {
			return false, err
		}
	}
	return true, nil
}

func (e entry) hasUnreviewedText() bool { return e.state == stateOpened && e.public != e.it }

// isListedUnder reports whether an item belongs to a state, or to "" for any.
func (e entry) isListedUnder(state string) bool {
	return state == "" || state == e.state || state == stateDue && e.hasUnreviewedText()
}

// dropClosedSince ends the opening of the items that a later correction has given a stricter label or the opinion 控制.
func (s *Service) dropClosedSince(seq uint64, last map[int]*decision) error {
	h, err := s.c.Lists.History(seq)
	maps.DeleteFunc(last, func(ordinal int, d *decision) bool {
		return d.State == stateOpened && d.Corrections < h.Closed[ordinal].GetSeq()
	})
	return err
}

// dropControlledSince ends the opening of the items that release 0.5 has corrected to 控制, which the registry does not show.
func (s *Service) dropControlledSince(ctx context.Context, rec *registrypb.Record, last map[int]*decision) error {
	isCorrectedSince := func(d *decision) bool { return d.State == stateOpened && d.Corrections < rec.GetCorrections() }
	if !slices.ContainsFunc(slices.Collect(maps.Values(last)), isCorrectedSince) {
		return nil
	}

	controlled, err := s.c.Lists.LastControlled(ctx, rec)
	for ordinal, replaced := range controlled {
		if d := last[ordinal]; d != nil && d.State == stateOpened && d.Corrections <= replaced {
			delete(last, ordinal)
		}
	}
	return err
}

// dropClosedByVolume ends the opening of the items that officers have reviewed without the label or the opinion of their volume.
func (s *Service) dropClosedByVolume(ctx context.Context, rec *registrypb.Record, last map[int]*decision) error {
	isEarlier := func(d *decision) bool { return d.State == stateOpened && !d.Inherited }
	if !slices.ContainsFunc(slices.Collect(maps.Values(last)), isEarlier) {
		return nil
	}

	isClosed, err := s.c.Lists.ClosedByInheritance(ctx, rec)
	maps.DeleteFunc(last, func(ordinal int, d *decision) bool { return isEarlier(d) && isClosed != nil && isClosed(ordinal) })
	return err
}

// dropClosedConversions ends the opening of a conversion when any item of its original gets a stricter label, since it may have that one's pages.
func (s *Service) dropClosedConversions(seq uint64, last map[int]*decision) error {
	rec, errRecord := s.c.Ledger.State().RecordBySeq(seq)
	o, err := s.c.Lists.Original(rec)
	if err = errors.Join(errRecord, err); err != nil || o.Record == nil || o.Scans {
		return err
	}

	h, err := s.c.Lists.History(o.Record.GetSeq())
	for _, list := range h.Closed {
		maps.DeleteFunc(last, func(_ int, d *decision) bool {
			return d.State == stateOpened && d.atMillis <= list.GetRegisteredAtMillis()
		})
	}
	return err
}

// quietKey names what is noted about the due dates of a record's transfer. A correction of the record, or the end of a scan, makes it another.
func (s *Service) quietKey(h held) string {
	rec, _ := s.c.Ledger.State().RecordBySeq(h.GetSeq()) // reading its items reports the failure
	lineage := s.c.Ledger.State().Lineage()
	if x := rec.GetScanOf(); x != nil { // scans have the dates of their items
		rec, _ = s.c.Ledger.State().RecordBySeq(x.GetSeq())
	}
	if inherited := lineage.Inherited(rec); inherited != 0 {
		ended, _ := recordinfo.EndedScans(s.c.Ledger.State(), rec)
		return fmt.Sprintf("%x %d %d %d", h.transfer.GetId(), rec.GetCorrections(), newestOf(ended), inherited)
	}

	// What releases up to 0.6 have noted of an import does not count, since its unchecked volumes are due again.
	if ended, _ := recordinfo.EndedScans(s.c.Ledger.State(), rec); len(ended) > 0 || rec.GetImport() != nil {
		return fmt.Sprintf("%x %d %d", h.transfer.GetId(), rec.GetCorrections(), newestOf(ended))
	}
	if rec.GetCorrections() == 0 {
		return fmt.Sprintf("%x", h.transfer.GetId())
	}
	return fmt.Sprintf("%x %d", h.transfer.GetId(), rec.GetCorrections())
}
