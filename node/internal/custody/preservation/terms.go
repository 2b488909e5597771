package preservation

import (
	"context"
	"errors"
	"fmt"
	"io"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/records"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/catalogue"
	"dengbei/registry/inspection/reading"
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
	terms, err := s.readTerms(ctx, rec, hidden)
	switch {
	case errors.Is(err, rpc.ErrLost) && (itemlist.MayBeCode(sealed.Retention) || itemlist.MayLackVolumes(rec, hidden)):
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
func sealedTermsHold(hidden keyring.Hidden) bool {
	return sealedByItem(hidden) && !(hasDeadline(records.SealedTerms(hidden)) && itemlist.MayHaveTermCodes(hidden))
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
		found, err := s.lists.HasTermCodes(ctx, rec)
		if err == nil && !found {
			found, err = s.lists.HasInheritedTerms(ctx, rec)
		}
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
