package preservation

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"dengbei/node/internal/holdings/records"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/message"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/catalogue"
	"dengbei/registry/reading"
	"dengbei/registry/registrypb"
)

// TermsOf returns what the deadlines of a record are computed from.
func (s *Service) TermsOf(ctx context.Context, rec *registrypb.Record) (catalogue.Terms, error) {
	hidden, err := s.keys.OpenHidden(rec.GetContent().GetSealed())
	if err != nil {
		return catalogue.Terms{}, message.New("about.record", "record", rec.GetNumber()).Wrap(err)
	}
	sealed := records.SealedTerms(hidden)
	if sealedTermsHold(rec, hidden) || storage.NotDestroyed(rec) != nil {
		return sealed, nil
	}
	if noted, ok, _ := s.catalogue.DerivedTermsOf(ctx, rec.GetSeq()); ok { // else the files tell
		return noted.Terms, nil
	}
	terms, err := s.readTerms(ctx, rec, hidden)
	switch {
	case errors.Is(err, rpc.ErrLost) && mayBeCode(sealed.Retention):
		sealed.Retention = 0
		return sealed, nil
	case errors.Is(err, rpc.ErrLost): // its items cannot be asked any more
		return sealed, nil
	case err != nil:
		return terms, fmt.Errorf("retention of the items of record %s: %w", rec.GetNumber(), err)
	}
	_ = s.noteTerms(ctx, rec, sealed, terms) // an answer needs no free disk; the job notes them later
	return terms, nil
}

// sealedTermsHold is false for a record whose files may give other terms than it was registered with.
func sealedTermsHold(rec *registrypb.Record, hidden keyring.Hidden) bool {
	return sealedByItem(hidden) && !(hasDeadline(records.SealedTerms(hidden)) && mayHaveTermCodes(rec, hidden))
}

// sealedByItem is false for a record that was registered before retention was computed for each item, and whose items may say otherwise.
func sealedByItem(hidden keyring.Hidden) bool {
	sealed, folder := records.SealedTerms(hidden), hidden.Fields[keyring.SealedPackage] == ""
	return hidden.Fields[keyring.SealedByItem] != "" || sealed.Retention < 0 || folder && hasDeadline(sealed)
}

func hasDeadline(t catalogue.Terms) bool { return t.Retention > 0 && t.Formed > 0 }

func (s *Service) noteTerms(ctx context.Context, rec *registrypb.Record, sealed, read catalogue.Terms) error {
	return s.catalogue.PutDerivedTerms(ctx, catalogue.DerivedTerms{Seq: rec.GetSeq(), Terms: read, Uncounted: hasDeadline(sealed) != hasDeadline(read)})
}

func (s *Service) openFiles(ctx context.Context, rec *registrypb.Record) (*kept, error) {
	bag, err := s.repos.OpenBag(ctx, rec)
	if err != nil {
		return nil, err
	}
	return openKept(ctx, bag, nil)
}

func (s *Service) readTerms(ctx context.Context, rec *registrypb.Record, hidden keyring.Hidden) (catalogue.Terms, error) {
	if sealedByItem(hidden) { // its files can only take the deadline away
		terms := records.SealedTerms(hidden)
		found, err := s.hasTermCodes(ctx, rec)
		if found {
			terms.Retention = 0
		}
		return terms, err
	}

	k, err := s.openFiles(ctx, rec)
	if err != nil {
		return catalogue.Terms{}, err
	}
	t, err := reading.Terms(ctx, &k.record, func(path string) (io.ReadCloser, error) { return k.Open(0, path) })
	return catalogue.Terms{Formed: t.Formed, Retention: t.Retention, Digitised: t.Digitised}, err
}

// DueRetention reminds of the records whose term ends before the horizon and that the catalogue knows no deadline of.
func (s *Service) DueRetention(ctx context.Context, horizon time.Time) ([]*nodepb.DueItem, error) {
	item := call.Remind(&nodepb.DueItem{Kind: "retention", Subject: s.cfg.Centre},
		message.New("due.retention"))
	uncounted, err := s.catalogue.UncountedTerms(ctx)
	if err != nil {
		return nil, err
	}
	listed, err := s.doomed()
	if err != nil {
		return nil, err
	}
	for _, t := range uncounted {
		until := s.units.Deadlines().Retention(t.Formed, t.Retention)
		if !hasDeadline(t.Terms) || !until.Before(horizon) {
			continue
		}
		rec, err := s.ledger.State().RecordBySeq(t.Seq)
		if err != nil {
			return nil, err
		}
		if storage.NotDestroyed(rec) != nil || rec.GetKeepUntilMillis() != 0 || listed[t.Seq] {
			continue
		}
		if item.Count++; item.GetCount() == 1 || until.UnixMilli() < item.GetUntilMillis() {
			item.UntilMillis = until.UnixMilli()
		}
	}
	if item.GetCount() == 0 {
		return nil, nil
	}
	return []*nodepb.DueItem{item}, nil
}

// WithoutAppraised corrects the reminders of terms, which go by what was registered: a record that is listed for destruction needs no
// appraisal any more, and one that was given another term needs it when that ends. One whose registered term came from a code has none.
func (s *Service) WithoutAppraised(ctx context.Context, items []*nodepb.DueItem, horizon time.Time) ([]*nodepb.DueItem, error) {
	all, err := s.ledger.State().Disposals(s.cfg.Centre)
	if err != nil {
		return items, err
	}
	listed := map[uint64]bool{} // has every record whose reminder may change; true if it is to be destroyed
	for _, d := range all {
		for _, x := range d.GetAppraisal().GetRecords() {
			listed[x.GetSeq()] = listed[x.GetSeq()] || d.GetStopped() == nil && x.GetKeepUntilMillis() == 0
		}
		for _, x := range d.GetAppraisal().GetItems() {
			if _, known := listed[x.GetSeq()]; !known {
				listed[x.GetSeq()] = false
			}
		}
	}
	uncounted, err := s.catalogue.UncountedTerms(ctx)
	if err != nil {
		return items, err
	}
	withoutTerm := map[uint64]bool{}
	for _, t := range uncounted {
		if _, appraised := listed[t.Seq]; !appraised && !hasDeadline(t.Terms) {
			listed[t.Seq] = false
		}
		withoutTerm[t.Seq] = !hasDeadline(t.Terms)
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
	for _, seq := range slices.Sorted(maps.Keys(listed)) {
		rec, err := s.ledger.State().RecordBySeq(seq)
		if err != nil {
			return items, err
		}
		given := rec.GetKeepUntilMillis()
		if kept := registry.ItemsKeptUntil(rec); kept == registry.KeptForEver || given != registry.KeptForEver && kept > given {
			given = kept
		}
		if rec.GetEnded() != nil || !listed[seq] && given == 0 && !withoutTerm[seq] {
			continue
		}
		registered := s.registeredEnd(rec)
		if n := count(rec.GetRegistrant(), registered); *n > 0 {
			*n--
		}
		if until := max(given, registered); !listed[seq] && given != 0 && given != registry.KeptForEver && until < horizon.UnixMilli() {
			*count(rec.GetRegistrant(), until)++
		}
	}
	return slices.DeleteFunc(items, func(i *nodepb.DueItem) bool { return i.GetKind() == "retention" && i.GetCount() == 0 }), ctx.Err()
}

// registeredEnd returns the end of the term under which the catalogue counts a record, in milliseconds; 0 if there is none.
func (s *Service) registeredEnd(rec *registrypb.Record) int64 {
	if end, known := s.registeredEnds.Load(rec.GetSeq()); known {
		return end.(int64)
	}
	var end int64
	hidden, err := s.keys.OpenHidden(rec.GetContent().GetSealed())
	if t := records.SealedTerms(hidden); err == nil && hasDeadline(t) {
		end = s.units.Deadlines().Retention(t.Formed, t.Retention).UnixMilli()
	}
	if err == nil {
		s.registeredEnds.Store(rec.GetSeq(), end)
	}
	return end
}
