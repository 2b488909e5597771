package preservation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"dengbei/node/internal/call"
	"dengbei/node/internal/keyring"
	"dengbei/node/internal/records"
	"dengbei/node/internal/storage"
	"dengbei/node/message"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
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
	if sealedTermsHold(hidden) || storage.NotDestroyed(rec) != nil {
		return sealed, nil
	}
	if noted, ok, _ := s.catalogue.DerivedTermsOf(ctx, rec.GetSeq()); ok { // else the files tell
		return noted.Terms, nil
	}
	terms, err := s.readTerms(ctx, rec)
	switch {
	case errors.Is(err, rpc.ErrLost): // its items cannot be asked any more
		return sealed, nil
	case err != nil:
		return terms, fmt.Errorf("retention of the items of record %s: %w", rec.GetNumber(), err)
	}
	_ = s.noteTerms(ctx, rec, sealed, terms) // an answer needs no free disk; the job notes them later
	return terms, nil
}

// sealedTermsHold is false for a record that was registered before retention was computed for each item, and whose items may say otherwise.
func sealedTermsHold(hidden keyring.Hidden) bool {
	sealed, folder := records.SealedTerms(hidden), hidden.Fields[keyring.SealedPackage] == ""
	return hidden.Fields[keyring.SealedByItem] != "" || sealed.Retention < 0 || folder && hasDeadline(sealed)
}

func hasDeadline(t catalogue.Terms) bool { return t.Retention > 0 && t.Formed > 0 }

func (s *Service) noteTerms(ctx context.Context, rec *registrypb.Record, sealed, read catalogue.Terms) error {
	return s.catalogue.PutDerivedTerms(ctx, catalogue.DerivedTerms{Seq: rec.GetSeq(), Terms: read, Uncounted: !hasDeadline(sealed) && hasDeadline(read)})
}

func (s *Service) readTerms(ctx context.Context, rec *registrypb.Record) (catalogue.Terms, error) {
	bag, err := s.repos.OpenBag(ctx, rec)
	if err != nil {
		return catalogue.Terms{}, err
	}
	k, err := openKept(ctx, bag, nil)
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
	for _, t := range uncounted {
		until := s.units.Deadlines().Retention(t.Formed, t.Retention)
		if !until.Before(horizon) {
			continue
		}
		rec, err := s.ledger.State().RecordBySeq(t.Seq)
		if err != nil {
			return nil, err
		}
		if storage.NotDestroyed(rec) != nil || rec.GetKeepUntilMillis() != 0 {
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

// WithoutApproved takes what is approved for destruction out of the reminders of terms: it needs no appraisal any more.
func (s *Service) WithoutApproved(ctx context.Context, items []*nodepb.DueItem) ([]*nodepb.DueItem, error) {
	isTerm := func(i *nodepb.DueItem) bool { return i.GetKind() == "retention" }
	if !slices.ContainsFunc(items, isTerm) {
		return items, nil
	}
	uncounted, err := s.catalogue.UncountedTerms(ctx)
	if err != nil {
		return items, err
	}
	subjects := map[uint64]string{} // of the records that are not counted under their units
	for _, t := range uncounted {
		subjects[t.Seq] = s.cfg.Centre
	}
	all, err := s.ledger.State().Disposals(s.cfg.Centre)
	for _, d := range all {
		if v, err := s.disposalOf(d); err != nil || v.GetState() != DisposalApproved { // DueDisposals reports the error
			continue
		}
		for _, x := range d.GetAppraisal().GetRecords() {
			rec, err := s.ledger.State().RecordBySeq(x.GetSeq())
			if err != nil || x.GetKeepUntilMillis() != 0 || rec.GetEnded() != nil {
				continue
			}
			i := slices.IndexFunc(items, func(i *nodepb.DueItem) bool {
				return isTerm(i) && i.GetSubject() == cmp.Or(subjects[rec.GetSeq()], rec.GetRegistrant()) && i.GetUntilMillis() <= d.GetAppraisal().GetPreparedAtMillis()
			})
			if i < 0 {
				continue
			}
			if items[i].Count--; items[i].GetCount() == 0 {
				items = slices.Delete(items, i, i+1)
			}
		}
	}
	return items, err
}
