package preservation

import (
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"time"

	"dengbei/node/internal/host/call"
	"dengbei/node/internal/store/storage"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// Reminders count records by the terms that they were registered with, which costs nothing for each record. This file corrects them for
// the few whose term is another by now, that a hold keeps, or that keep items although they are superseded.

// termChanges is what has happened to those records, by position.
type termChanges struct {
	listed  map[uint64]bool    // has them all; true if one is to be destroyed, and needs no appraisal
	derived map[uint64]termEnd // its files give a deadline that it was not registered with, or take one away
	later   map[uint64]int64   // see [Service.noteEnd]
}

// termChanges takes the destruction lists of the appraisals that count.
func (s *Service) termChanges(ctx context.Context, counts func(*registrypb.Disposal) bool) (termChanges, error) {
	appraisals, errAppraisals := s.ledger.State().Disposals(s.cfg.Centre)
	uncounted, errUncounted := s.catalogue.UncountedTerms(ctx)
	later, err := s.catalogue.LaterEnds(ctx)
	c := termChanges{listed: map[uint64]bool{}, derived: map[uint64]termEnd{}, later: later}

	for seq := range later {
		c.listed[seq] = false
	}
	for _, t := range uncounted {
		c.listed[t.Seq], c.derived[t.Seq] = false, 0
		if hasDeadline(t.Terms) {
			c.derived[t.Seq] = termEnd(s.units.Deadlines().Retention(t.Formed, t.Retention).UnixMilli())
		}
	}

	note := func(seq uint64, doomed bool) { c.listed[seq] = c.listed[seq] || doomed }
	exceptions, errExceptions := s.exceptions()
	for _, seq := range exceptions {
		note(seq, false)
	}
	for _, d := range appraisals {
		for _, x := range d.GetAppraisal().GetRecords() {
			note(x.GetSeq(), d.GetStopped() == nil && x.GetKeepUntilMillis() == 0 && counts(d))
		}
		for _, x := range d.GetAppraisal().GetItems() {
			note(x.GetSeq(), false)
		}
	}
	return c, errors.Join(errAppraisals, errUncounted, errExceptions, err)
}

// exceptions returns the positions of this centre's records that a hold may keep, or that have ended and may have items in force.
func (s *Service) exceptions() (seqs []uint64, _ error) {
	state := s.ledger.State()
	all, err := state.ExceptionalRecords()
	if err != nil {
		return nil, err
	}

	lineage := state.Lineage()
	for _, seq := range all {
		rec, err := state.RecordBySeq(seq)
		if err != nil {
			return nil, err
		}
		if !state.Keeps(s.cfg.Centre, rec) {
			continue
		}

		if seqs = append(seqs, seq); len(rec.GetHolds()) > 0 {
			for _, other := range lineage.Related(rec) {
				seqs = append(seqs, other.GetSeq())
			}
		}
	}
	return seqs, lineage.Err()
}

// holdsAllThatIsDue reports whether holds leave nothing of a record to destroy before a horizon. It is false if that cannot be read.
func (s *Service) holdsAllThatIsDue(ctx context.Context, rec *registrypb.Record, horizon time.Time) bool {
	holds := slices.DeleteFunc(s.ledger.State().Lineage().Holds(registry.Version{Record: rec}), func(h registry.Hold) bool { return !h.InForce() })
	isOfAll := func(h registry.Hold) bool { return h.Record.GetSeq() == rec.GetSeq() && len(h.GetItems()) == 0 }
	if len(holds) == 0 || slices.ContainsFunc(holds, isOfAll) {
		return len(holds) > 0
	}

	items, err := s.itemsOf(ctx, rec)
	isHeld := s.heldTest(rec)
	isFree := func(x keptItem) bool {
		return x.hasContent() && registry.ItemInForce(rec, x.id.Ordinal) && x.end.before(horizon) && !isHeld(uint32(x.id.Ordinal))
	}
	return err == nil && !slices.ContainsFunc(items, isFree)
}

// WithCurrentTerms corrects the reminders of terms in a list.
func (s *Service) WithCurrentTerms(ctx context.Context, items []*nodepb.DueItem, horizon time.Time) ([]*nodepb.DueItem, error) {
	return s.withCurrentTerms(ctx, items, horizon, func(*registrypb.Disposal) bool { return true })
}

// Unappraised counts the records of which a term has ended, without an approved appraisal.
func (s *Service) Unappraised(ctx context.Context, now time.Time) (records int, _ error) {
	items, errItems := s.DueItems(ctx, now)
	registered, errRegistered := s.units.DueTerms(ctx, now, now)
	due, err := s.withCurrentTerms(ctx, slices.Concat(items, registered), now, func(d *registrypb.Disposal) bool { return d.GetApproval() != nil })

	for _, i := range due {
		if i.GetKind() == "retention" {
			records += int(i.GetCount())
		}
	}
	return records, errors.Join(errItems, errRegistered, err)
}

// MayMissTerms reports whether [Service.Unappraised] may miss a record. It reads the terms that wait for their job, unless they are many.
func (s *Service) MayMissTerms(ctx context.Context) (bool, error) {
	if recovering, err := s.repos.Recovering(); err != nil || recovering {
		return true, err
	}
	seqs, err := s.catalogue.UnreadTerms(ctx, time.UnixMilli(math.MaxInt64), math.MaxInt)
	if err != nil {
		return true, err
	}

	read := 0
	for _, seq := range seqs {
		rec, err := s.ledger.State().RecordBySeq(seq)
		if err != nil {
			return true, err
		}
		if rec.GetEnded() != nil || rec.GetGivenUpAtMillis() != 0 || storage.NotDestroyed(rec) != nil { // it cannot be appraised
			continue
		}
		if read++; read > call.MaxPageSize || s.noteAllTerms(ctx, rec) != nil {
			return true, nil
		}
	}
	return false, nil
}

func (s *Service) withCurrentTerms(ctx context.Context, items []*nodepb.DueItem, horizon time.Time, counts func(*registrypb.Disposal) bool) (
	[]*nodepb.DueItem, error) {
	changes, err := s.termChanges(ctx, counts)
	if err != nil {
		return nil, err
	}
	count := func(unit string, until int64) *uint32 {
		i := slices.IndexFunc(items, func(i *nodepb.DueItem) bool {
			return i.GetKind() == "retention" && i.GetSubject() == unit && i.GetUntilMillis() == until
		})
		if i < 0 {
			i, items = len(items), append(items, call.Remind(&nodepb.DueItem{Kind: "retention", Subject: unit, UntilMillis: until}, message.New("due.retention")))
		}
		return &items[i].Count
	}

	for _, seq := range slices.Sorted(maps.Keys(changes.listed)) {
		rec, err := s.ledger.State().RecordBySeq(seq)
		if err != nil {
			return nil, err
		}
		isCounted := rec.GetEnded() == nil
		keepsItems := registry.PartlyInForce(rec) && rec.GetScanOf() == nil
		if !(isCounted || keepsItems) || storage.NotDestroyed(rec) != nil {
			continue
		}

		registered := s.registeredEnd(rec)
		if n := count(rec.GetRegistrant(), registered); isCounted && *n > 0 {
			*n--
		}
		if end := changes.endOf(rec, termEnd(registered)); end != 0 && end.before(horizon) && !s.holdsAllThatIsDue(ctx, rec, horizon) {
			*count(rec.GetRegistrant(), int64(end))++
		}
	}
	return slices.DeleteFunc(items, func(i *nodepb.DueItem) bool { return i.GetKind() == "retention" && i.GetCount() == 0 }), ctx.Err()
}

// endOf returns when a record needs an appraisal, or 0 if it has no deadline.
func (c termChanges) endOf(rec *registrypb.Record, end termEnd) termEnd {
	seq := rec.GetSeq()
	if derived, ok := c.derived[seq]; ok {
		end = derived
	}

	end = max(end, givenEnd(rec.GetKeepUntilMillis()), givenEnd(registry.ItemsKeptUntil(rec)))
	if end == 0 || c.listed[seq] {
		return 0
	}
	return max(end, termEnd(c.later[seq]))
}
