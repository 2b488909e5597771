package recordinfo

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/holdings/visibility"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// Caller returns the caller of a method, for decisions about items.
func (s *Reader) Caller(ctx context.Context, purpose visibility.Purpose) visibility.Caller {
	return visibility.CallerOf(ctx, s.c.Ledger.State(), purpose)
}

// RecordWithin reports whether the limits of the caller's account allow a record: its label, and the fonds of one of its items.
func (s *Reader) RecordWithin(ctx context.Context, rec *registrypb.Record) bool {
	return s.recordWithin(ctx, rec, func(*registrypb.Record) bool { return true })
}

// RecordsWithin returns [Reader.RecordWithin] for many records. It does not read the lists that the index rules out.
func (s *Reader) RecordsWithin(ctx context.Context) func(*registrypb.Record) bool {
	mayHave := s.MayHaveFonds(ctx, s.Caller(ctx, visibility.Look).Fonds()...)
	return func(rec *registrypb.Record) bool { return s.recordWithin(ctx, rec, mayHave) }
}

func (s *Reader) recordWithin(ctx context.Context, rec *registrypb.Record, mayHaveFonds func(*registrypb.Record) bool) bool {
	if rpc.CallerOf(ctx).Limits.None() {
		return true
	}

	caller, all := s.Caller(ctx, visibility.Look), visibility.In(rec)
	within := func(it visibility.Item) bool { return caller.Decide(it).WithinLimits() }
	switch {
	case !within(all), caller.DependsOnFonds(all) && !mayHaveFonds(rec):
		return false
	case caller.DependsOnItems(all) && !within(all.Labelled(s.labelOf(rec))):
		return false
	case caller.DependsOnItems(all) && s.Keeps(rec) && s.mayBeClosedSince(ctx, rec): // its title may be that of its only item, which is closed now
		some := false
		err := s.c.Items.Each(ctx, rec, func(id item.ID, it *item.Item) error {
			some = some || !it.Accompanying && within(all.With(id.Ordinal, it))
			return nil
		})
		return some && err == nil
	case !caller.DependsOnFonds(all):
		return true
	}

	numbers, _ := s.FondsOf(ctx, rec) // what was sealed will do for the record's own entry
	return slices.ContainsFunc(numbers, func(fonds string) bool { return within(all.With(0, &item.Item{Fonds: fonds})) })
}

// mayBeClosedSince reports whether some item of a record may have a stricter label than it was registered with.
func (s *Reader) mayBeClosedSince(ctx context.Context, rec *registrypb.Record) bool {
	if s.LastCorrection(rec) != 0 {
		return true
	}
	isClosed, err := s.c.Items.ClosedByInheritance(ctx, rec)
	return isClosed != nil || err != nil
}

// WhollyWithin returns nil if the limits of the caller's account allow every item of a record. Whatever may quote any of them takes that:
// a report, a manifest, a catalogue file, a note in the history.
func (s *Reader) WhollyWithin(ctx context.Context, rec *registrypb.Record) error {
	caller := s.Caller(ctx, visibility.Look)
	if !caller.DependsOnItems(visibility.In(rec)) {
		return nil
	}

	all := visibility.In(rec).Labelled(s.labelOf(rec))
	return s.c.Items.Each(ctx, rec, func(id item.ID, it *item.Item) error {
		if !it.Accompanying && !caller.Decide(all.With(id.Ordinal, it)).WithinLimits() {
			return message.New("limits.part", "record", rec.GetNumber()).Wrap(rpc.ErrDenied)
		}
		return nil
	})
}

// MayDescribe reports whether the caller may know the description of every item in the record of one.
func (s *Reader) MayDescribe(ctx context.Context, id item.ID) bool {
	rec, err := s.c.Ledger.State().RecordByNumber(id.Record)
	return err == nil && s.Caller(ctx, visibility.Look).Decide(visibility.In(rec)).Allows(visibility.Description) && s.WhollyWithin(ctx, rec) == nil
}

// SubmissionWithin is about all items of a submission: they are reported and decided on together. What cannot be found out is not within.
func (s *Reader) SubmissionWithin(ctx context.Context, id digest.Digest, keeper string) bool {
	if rpc.CallerOf(ctx).Limits.None() {
		return true
	}
	caller, all := s.Caller(ctx, visibility.Acceptance), visibility.Item{Authority: s.c.Node.Centre, Keeper: keeper, AnyFonds: true}
	within := caller.Decide(all).WithinLimits()
	if !within || !caller.DependsOnItems(all) {
		return within
	}

	// A correction may have changed what was delivered. None is made before the items are listed.
	if records, err := RecordsOf(s.c.Ledger.State(), s.c.Node.Centre, id); err == nil {
		for i := 0; i < len(records) && err == nil; i++ {
			err = s.WhollyWithin(ctx, records[i])
		}
		if !errors.Is(err, rpc.ErrNotPublished) || slices.ContainsFunc(records, s.InheritsLabels) {
			return err == nil
		}
	}

	kinds, known := s.deliveredKinds(ctx, id)
	return known && !slices.ContainsFunc(kinds, func(k itemKind) bool {
		return !caller.Decide(all.With(0, &item.Item{Fonds: k.fonds, Restricted: k.restricted})).WithinLimits()
	})
}

// MaySeeFindings keeps the findings of a submission with an open secrecy question, which quote its files, to those who may see all its
// content: the officers who answer, and the unit that sent it.
func (s *Reader) MaySeeFindings(ctx context.Context, v *nodepb.Submission) error {
	strictest := visibility.Item{Authority: v.GetCentre(), Keeper: v.GetRegistrant(), AnyFonds: true, TradeSecret: true}
	if v.GetOpenQuestions() == 0 || s.Caller(ctx, visibility.Acceptance).Decide(strictest).Allows(visibility.Content) {
		return nil
	}
	return fmt.Errorf("%w: %w", message.New("submission.questions_open"), rpc.ErrDenied)
}

// itemKind is what limits tell items apart by.
type itemKind struct {
	fonds      string
	restricted bool
}

// maxRememberedKinds is of how many submissions the kinds are kept.
const maxRememberedKinds = 4096

// deliveredKinds returns those of a submission's items. They are remembered, since a list of deliveries would parse each again, and since
// a decision frees the files.
func (s *Reader) deliveredKinds(ctx context.Context, id digest.Digest) (kinds []itemKind, known bool) {
	s.mu.Lock()
	kinds, known = s.kinds[id]
	s.mu.Unlock()
	if known {
		return kinds, true
	}

	found := map[itemKind]bool{}
	err := s.c.Delivered(ctx, id, func(_ int, it *item.Item) {
		if !it.Accompanying {
			found[itemKind{it.Fonds, it.Restricted || it.TradeSecret}] = true
		}
	})
	if err != nil || len(found) == 0 {
		return nil, false
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if s.kinds == nil || len(s.kinds) >= maxRememberedKinds {
		s.kinds = map[digest.Digest][]itemKind{}
	}
	s.kinds[id] = slices.Collect(maps.Keys(found))
	return s.kinds[id], true
}

// labelOf returns the label of a record, empty if this centre cannot read it.
func (s *Reader) labelOf(rec *registrypb.Record) string {
	hidden, err := s.c.Keys.OpenHidden(rec.GetContent().GetSealed())
	if err != nil {
		return ""
	}
	return hidden.Fields[keyring.SealedLabel]
}
