package preservation

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"dengbei/node/internal/call"
	"dengbei/node/internal/job"
	"dengbei/node/internal/keyring"
	"dengbei/node/internal/storage"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/catalogue"
	"dengbei/registry/reading"
	"dengbei/registry/registrypb"
)

// derivedTerms holds the terms of records that were registered before retention was computed for each item. They are read from the records' bags
// after each start, and stored nowhere.
type derivedTerms struct {
	mu       sync.Mutex
	bySeq    map[uint64]catalogue.Terms
	unsealed map[uint64]bool // records that have a deadline only by these terms

	beforeSeq uint64 // where the job goes on; only the job uses it and done
	done      bool
}

// TermsOf returns what the deadlines of a record are computed from.
func (s *Service) TermsOf(ctx context.Context, rec *registrypb.Record) (catalogue.Terms, error) {
	hidden, err := s.keys.OpenHidden(rec.GetContent().GetSealed())
	if err != nil {
		return catalogue.Terms{}, fmt.Errorf("record %s: %w", rec.GetNumber(), err)
	}
	sealed, folder := hidden.Terms(), hidden.Fields[keyring.SealedPackage] == ""
	hasDeadline := sealed.Retention > 0 && sealed.Formed > 0
	if hidden.Fields[keyring.SealedByItem] != "" || sealed.Retention < 0 || folder && hasDeadline || storage.NotDestroyed(rec) != nil {
		return sealed, nil
	}
	d := &s.derived
	d.mu.Lock()
	terms, ok := d.bySeq[rec.GetSeq()]
	d.mu.Unlock()
	if ok {
		return terms, nil
	}
	switch terms, err = s.readTerms(ctx, rec); {
	case errors.Is(err, rpc.ErrLost): // its items cannot be asked any more
		return sealed, nil
	case err != nil:
		return terms, fmt.Errorf("retention of the items of record %s: %w", rec.GetNumber(), err)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.bySeq == nil {
		d.bySeq, d.unsealed = map[uint64]catalogue.Terms{}, map[uint64]bool{}
	}
	if d.bySeq[rec.GetSeq()] = terms; !hasDeadline && terms.Retention > 0 && terms.Formed > 0 {
		d.unsealed[rec.GetSeq()] = true
	}
	return terms, nil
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

// termsJob goes through this centre's records once after each start, so that lists and reminders have their terms at hand.
func (s *Service) termsJob() job.Job {
	return job.Job{Name: "retention", Every: reinspectPause, Failure: job.Warn("the retention terms of older records are not read yet"), Run: job.Plain(s.deriveTerms)}
}

func (s *Service) deriveTerms(ctx context.Context) error {
	for d := &s.derived; !d.done; {
		if recovering, err := s.repos.Recovering(); err != nil || recovering {
			return err
		}
		size := s.ledger.State().Size()
		rows, watermark, err := s.catalogue.List(ctx, catalogue.Filter{Authorities: []string{s.cfg.Centre}, BeforeSeq: d.beforeSeq, Limit: call.MaxPageSize})
		if errors.Is(err, registry.ErrRebuilding) || err == nil && d.beforeSeq == 0 && (watermark < size || len(rows) == 0) { // the next round finds them
			return nil
		}
		if err != nil {
			return err
		}
		for _, row := range rows {
			rec, err := s.ledger.State().RecordBySeq(row.Seq)
			if err == nil {
				err = s.repos.Urgent.Wait(ctx)
			}
			if err != nil {
				return err
			}
			if _, err := s.TermsOf(ctx, rec); err != nil && ctx.Err() == nil {
				s.log.Warn("the retention term of a record is read when it is asked for", "number", rec.GetNumber(), "err", err)
			}
			d.beforeSeq = row.Seq
		}
		d.done = len(rows) < call.MaxPageSize || d.beforeSeq == 0
	}
	return nil
}

// DueRetention reminds of the records whose term ends before the horizon and that the catalogue knows no deadline of.
func (s *Service) DueRetention(_, horizon time.Time) ([]*nodepb.DueItem, error) {
	item := &nodepb.DueItem{Kind: "retention", Subject: s.cfg.Centre,
		Text: "records whose retention term (保管期限) ends: see `dengbei disposal due`, and have them appraised (鉴定); nothing is deleted by itself"}
	d := &s.derived
	d.mu.Lock()
	defer d.mu.Unlock()
	for seq := range d.unsealed {
		until := s.records.Deadlines().Retention(d.bySeq[seq].Formed, d.bySeq[seq].Retention)
		if !until.Before(horizon) {
			continue
		}
		rec, err := s.ledger.State().RecordBySeq(seq)
		if err != nil {
			return nil, err
		}
		if storage.NotDestroyed(rec) != nil || rec.GetKeepUntilMillis() != 0 {
			delete(d.unsealed, seq)
		} else if item.Count++; item.GetCount() == 1 || until.UnixMilli() < item.GetUntilMillis() {
			item.UntilMillis = until.UnixMilli()
		}
	}
	if item.GetCount() == 0 {
		return nil, nil
	}
	return []*nodepb.DueItem{item}, nil
}
