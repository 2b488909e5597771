package continuity

import (
	"context"
	"errors"
	"slices"

	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/registry"
	"dengbei/registry/catalogue"
	"dengbei/registry/item"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// candidates returns the records whose items an arrival may continue, the newest first. It reads the lines only if there can be any.
func (s *Service) candidates(ctx context.Context, a arrival) (all []*registrypb.Record, err error) {
	switch {
	case a.amends != nil:
		return s.amendedBefore(a.amends)
	case recordinfo.IsImport(a.batch):
		all, err = s.importedBefore(ctx, a)
	default:
		all, err = s.submittedBefore(ctx, a)
	}

	slices.SortFunc(all, func(x, y *registrypb.Record) int { return int(y.GetSeq()) - int(x.GetSeq()) })
	return slices.CompactFunc(all, func(x, y *registrypb.Record) bool { return x.GetSeq() == y.GetSeq() }), err
}

// amendedBefore returns an amended record, and those before it that still have the last version of an item.
func (s *Service) amendedBefore(rec *registrypb.Record) ([]*registrypb.Record, error) {
	earlier, err := s.c.Ledger.State().Amended(rec)
	earlier = slices.DeleteFunc(earlier, func(r *registrypb.Record) bool {
		hasLostItems := r.GetWithdrawnAtMillis() != 0 || len(registry.DestroyedItems(r)) > 0 || hasEnded(r)
		return !registry.PartlyInForce(r) && !hasLostItems
	})
	return append([]*registrypb.Record{rec}, earlier...), err
}

func hasEnded(rec *registrypb.Record) bool {
	return rec.GetPurgedAtMillis() != 0 || registry.StateOf(rec) == life.Cancelled
}

// importedBefore returns the records that have had the key, the row or the first file of a line, and were cancelled or purged, or have
// lost items.
func (s *Service) importedBefore(ctx context.Context, a arrival) (all []*registrypb.Record, _ error) {
	lines, err := a.lines()
	if err != nil {
		return nil, err
	}
	seqs, err := s.c.ImportedBefore(ctx, lines)
	if err != nil {
		return nil, err
	}

	lineage := s.c.Ledger.State().Lineage()
	for _, seq := range seqs {
		rec, err := s.c.Ledger.State().RecordBySeq(seq)
		if err != nil {
			return nil, err
		}
		all = append(all, rec)
		for _, later := range lineage.Later(registry.Version{Record: rec}) {
			all = append(all, later.Record)
		}
	}
	isWhole := func(rec *registrypb.Record) bool { return !hasEnded(rec) && len(registry.DestroyedItems(rec)) == 0 }
	return slices.DeleteFunc(all, isWhole), lineage.Err()
}

// submittedBefore returns the unit's records that have had the archival code of a line, and were cancelled or have lost items.
func (s *Service) submittedBefore(ctx context.Context, a arrival) (all []*registrypb.Record, _ error) {
	former, err := s.withFormerItems(ctx, a.unit)
	if err != nil || len(former) == 0 {
		return nil, err
	}

	lines, err := a.lines()
	if err != nil { // its inspection says why, and its items are listed later
		return nil, nil
	}
	seqs, err := s.c.Files.RecordsWithCodes(ctx, codesOf(lines))
	for _, seq := range seqs {
		if rec := former[seq]; rec != nil {
			all = append(all, rec)
		}
	}
	return all, err
}

func codesOf(lines []*item.Item) (codes []string) {
	for _, it := range lines {
		if it.Code != "" {
			codes = append(codes, it.Code)
		}
	}
	return slices.Compact(codes)
}

// withFormerItems returns by position the records of a unit that were cancelled, or of which an appraisal has destroyed items.
func (s *Service) withFormerItems(ctx context.Context, unit string) (map[uint64]*registrypb.Record, error) {
	state := s.c.Ledger.State()
	disposals, err := state.Disposals(s.c.Centre)
	if err != nil {
		return nil, err
	}
	var seqs []uint64
	for _, d := range disposals {
		for _, order := range d.GetReleases() {
			seqs = append(seqs, order.GetItemRecords()...)
		}
	}

	const page = 1000
	for filter := (catalogue.Filter{Registrant: unit, Ended: catalogue.Cancelled, Limit: page}); ; {
		rows, _, err := s.c.Catalogue.List(ctx, filter)
		if err != nil && !errors.Is(err, registry.ErrRebuilding) { // no submission waits for a rebuild
			return nil, err
		}
		for _, row := range rows {
			seqs, filter.BeforeSeq = append(seqs, row.Seq), row.Seq
		}
		if len(rows) < page || filter.BeforeSeq == 0 {
			break
		}
	}

	former := map[uint64]*registrypb.Record{}
	for _, seq := range seqs {
		rec, err := state.RecordBySeq(seq)
		if err != nil {
			return nil, err
		}
		if registry.CurrentUnit(rec) == unit && rec.GetScanOf() == nil && state.Keeps(s.c.Centre, rec) {
			former[seq] = rec
		}
	}
	return former, nil
}
