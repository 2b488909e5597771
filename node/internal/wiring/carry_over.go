package wiring

import (
	"context"

	"dengbei/node/internal/accession/ingest"
	"dengbei/node/internal/custody/carryover"
	"dengbei/registry/item"
)

func (s *Services) buildCarryOver(p *Parts) {
	c := p.Core
	s.CarryOver = carryover.New(carryover.Config{
		Centre: c.Config.Centre, Incidents: c.Incidents, Keys: c.Keys, Ledger: c.Ledger, Losses: p.Losses, Repositories: s.Base.Repos,
		Lists: s.Lists, Records: s.Records, Search: s.Search, Scans: s.Rescan, Corrections: s.Corrections, Restricted: p.Rollback.Restricted,
		EarlierRecords: func(ctx context.Context, items []*item.Item) ([]uint64, error) {
			return s.Imports.EarlierRecords(ctx, items)
		},
	})
}

// laterCarryOver stands for that service in those that are built before it.
type laterCarryOver struct{ s *Services }

func (l laterCarryOver) FinishAll(ctx context.Context) error { return l.s.CarryOver.FinishAll(ctx) }

func (l laterCarryOver) recognise(ctx context.Context, a ingest.Arrival) (ingest.Returning, error) {
	return l.s.CarryOver.Recognise(ctx, a)
}
