package importer

import (
	"context"

	"dengbei/registry/registrypb"
)

// originalsMayGo asks for the records of an import what a unit is told of its submission. counted is how many its status has.
func (s *Service) originalsMayGo(ctx context.Context, t *task, counted uint64) (mayGo, awaitsShares bool, err error) {
	records, err := s.allRecords(ctx, t)
	if err != nil || uint64(len(records)) < counted {
		return false, false, err
	}
	return s.c.Ingest.OriginalsMayGo(records)
}

// allRecords returns the records of an import's source, and those in which its plan has found items under another name of the source.
func (s *Service) allRecords(ctx context.Context, t *task) ([]*registrypb.Record, error) {
	if err := s.index.catchUpFor(ctx); err != nil {
		return nil, err
	}
	records, err := s.index.recordsOf(t.id)
	p := t.current()
	if err != nil || !p.planned() {
		return records, err
	}

	have := map[string]bool{}
	for _, rec := range records {
		have[rec.GetNumber()] = true
	}
	numbers, err := p.plan.Records()
	if err != nil {
		return nil, err
	}
	for _, number := range numbers {
		if have[number] {
			continue
		}
		rec, err := s.c.Ledger.State().RecordByNumber(number)
		if err != nil {
			return nil, err
		}
		records = append(records, rec)
	}
	return records, nil
}
