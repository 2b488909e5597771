package carryover

import (
	"context"
	"errors"
	"slices"

	"dengbei/node/internal/accession/exclusion"
	"dengbei/node/internal/custody/correction"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// work is what staff have done to one item, beside what the registry has. A purge keeps it as JSON.
type work struct {
	Marks       []mark               `json:"marks"`
	Corrections []correction.Carried `json:"corrections,omitempty"` // oldest first
	Scans       []scanPlace          `json:"scans,omitempty"`       // likewise
}

// scanPlace is an item of a record of scans.
type scanPlace struct {
	Seq     uint64 `json:"seq"`
	Ordinal int    `json:"ordinal"`
}

// works are those of a record's items, by ordinal.
type works map[int]*work

func (w *work) label() (l itemlist.Label) {
	for _, c := range w.Corrections {
		l.TradeSecret, l.Restricted = l.TradeSecret || c.Label.TradeSecret, l.Restricted || c.Label.Restricted
	}
	return l
}

// counts reports whether an item has anything to pass on. One that has got work itself stands in front of its predecessor.
func (w *work) counts(rec *registrypb.Record, ordinal int) bool {
	_, returned := predecessorOf(rec, ordinal)
	return returned || len(w.Corrections)+len(w.Scans) > 0 || rec.GetKeepUntilMillis() != 0 || registry.ItemsKeptUntil(rec, uint32(ordinal)) != 0
}

// mayHaveWork is false for a record whose items need not be read.
func mayHaveWork(rec *registrypb.Record) bool {
	return rec.GetCorrections() != 0 || rec.GetKeepUntilMillis() != 0 || len(rec.GetScans())+len(rec.GetItemVerdicts())+len(rec.GetPredecessors()) > 0
}

// registration is an item in a record.
type registration struct {
	seq     uint64
	ordinal int
}

func predecessorOf(rec *registrypb.Record, ordinal int) (registration, bool) {
	for _, p := range rec.GetPredecessors() {
		if at, ok := slices.BinarySearch(p.GetOrdinals(), uint32(ordinal)); ok {
			return registration{p.GetSeq(), int(p.GetEarlier()[at])}, true
		}
	}
	return registration{}, false
}

// worksOf returns those of a record that has ended. It fails for a blocked one, of which nobody knows yet what may pass on.
func (s *Service) worksOf(ctx context.Context, rec *registrypb.Record) (works, error) {
	switch {
	case rec.GetPurgedAtMillis() != 0:
		return s.kept(rec.GetSeq())
	case rec.GetDestroyedAtMillis() != 0:
		return nil, nil
	case registry.Blocked(rec):
		return nil, storage.NotDestroyed(rec)
	}
	return s.read(ctx, rec)
}

// awaitedBy returns the works of a record's predecessors, by its own ordinals.
func (s *Service) awaitedBy(ctx context.Context, rec *registrypb.Record) (works, error) {
	awaited := works{}
	if !rec.GetAwaitsWork() {
		return awaited, nil
	}

	for _, p := range rec.GetPredecessors() {
		old, err := s.c.Ledger.State().RecordBySeq(p.GetSeq())
		if err != nil {
			return nil, err
		}
		all, err := s.worksOf(ctx, old)
		if err != nil {
			return nil, err
		}
		for i, earlier := range p.GetEarlier() {
			if w := all[int(earlier)]; w != nil {
				awaited[int(p.GetOrdinals()[i])] = w
			}
		}
	}
	return awaited, nil
}

// read returns the works of all items of a record whose files are still there. They include what it has not got yet.
func (s *Service) read(ctx context.Context, rec *registrypb.Record) (works, error) {
	hidden, err := s.c.Keys.OpenRecord(rec)
	if err != nil {
		return nil, err
	}
	awaited, err := s.awaitedBy(ctx, rec)
	if err != nil {
		return nil, err
	}

	all, marker := works{}, markerOf(hidden.Fields[keyring.HiddenBatch])
	err = s.c.Lists.EachDescribed(ctx, rec, func(ordinal int, first, now *item.Item) {
		w := &work{Marks: marker.ofVersions(first, now)}
		if now.Correction != nil {
			w.Corrections = append(w.Corrections, correction.CarriedOf(item.ID{Record: rec.GetNumber(), Ordinal: ordinal}, first, now))
		}
		if earlier := awaited[ordinal]; earlier != nil && correction.WasCarried(now) {
			awaited[ordinal] = &work{Scans: earlier.Scans}
		}
		all[ordinal] = w
	})
	if err != nil && (errors.Is(err, rpc.ErrLost) || s.c.Losses.Has(rec.GetNumber())) && rec.GetImport() != nil {
		all, err = s.ofLostList(rec, hidden)
	}
	if err != nil {
		return nil, err
	}
	if err := s.addScans(rec, all); err != nil {
		return nil, err
	}

	for ordinal, earlier := range awaited {
		if w := all[ordinal]; w != nil { // its own scans can only be copies of these
			w.Corrections, w.Scans = slices.Concat(earlier.Corrections, w.Corrections), earlier.Scans
		}
	}
	for _, ordinal := range registry.DestroyedItems(rec) {
		delete(all, int(ordinal))
	}
	all.dropSharedMarks()
	return all, nil
}

// ofLostList goes by the registry alone, with the precautions for a lost correction.
func (s *Service) ofLostList(rec *registrypb.Record, hidden keyring.Hidden) (works, error) {
	lists, err := s.c.Ledger.State().CorrectionsOf(rec.GetSeq())
	all := works{}
	for i, tag := range exclusion.SealedTags(hidden) {
		ordinal := i + 1
		c := correction.Carried{From: item.ID{Record: rec.GetNumber(), Ordinal: ordinal}.String()}
		for _, list := range lists {
			if slices.Contains(list.GetClosed(), uint32(ordinal)) {
				c.Label = itemlist.Label{TradeSecret: true, Restricted: true}
			}
			if slices.Contains(list.GetExtended(), uint32(ordinal)) {
				c.Term = &correction.CarriedTerm{Retention: item.Permanent}
			}
		}

		all[ordinal] = &work{Marks: []mark{{sameKey, uint64(tag)}}}
		if c.Label.Restricted || c.Term != nil {
			all[ordinal].Corrections = []correction.Carried{c}
		}
	}
	return all, err
}

func (s *Service) addScans(rec *registrypb.Record, all works) error {
	records, err := s.scanRecords(rec)
	for _, scans := range records {
		for i, ordinal := range scans.GetScanOf().GetOrdinals() {
			if w := all[int(ordinal)]; w != nil && registry.ItemDestroyedAt(scans, i+1) == 0 {
				w.Scans = append(w.Scans, scanPlace{scans.GetSeq(), i + 1})
			}
		}
	}
	return err
}

// scanRecords returns those of a record's items, behind any block, that nobody has destroyed or cancelled as wrong.
func (s *Service) scanRecords(rec *registrypb.Record) (all []*registrypb.Record, _ error) {
	for _, seq := range rec.GetScans() {
		scans, err := s.c.Ledger.State().BehindBlock(seq)
		if err != nil {
			return nil, err
		}
		if storage.NotDestroyed(scans) == nil && (scans.GetEnded() == nil || s.c.Records.IsCancelledWithImport(scans)) {
			all = append(all, scans)
		}
	}
	return all, nil
}
