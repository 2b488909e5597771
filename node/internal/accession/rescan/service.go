// Package rescan takes new scans of items in the archive's custody (重新扫描, 补充扫描).
//
// Like a conversion, scans are a submission that the centre makes itself: they are inspected, and registered as a record of their own once
// a second officer has accepted them. The registry links that record to the items, which stay as they are. The package stores nothing.
package rescan

import (
	"context"
	"errors"
	"slices"
	"time"

	"dengbei/node/config"
	"dengbei/node/internal/accession/ingest"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/holdings/search"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/people/units"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// Config is what a [Service] works with.
type Config struct {
	Node       config.Config
	Keys       *keyring.Keys
	Ledger     *ledger.Ledger
	Lists      *itemlist.Lists
	Search     *search.Service
	Units      *units.Service
	Quarantine *intake.Quarantine
	Pipeline   *ingest.Pipeline
	Ingest     *ingest.Service
}

// Service submits scans. It is safe for concurrent use.
type Service struct{ c Config }

// New returns the service.
func New(c Config) *Service { return &Service{c} }

// Job runs [Service.EraseUnwanted].
func (s *Service) Job() job.Job {
	return job.Job{
		Name: "unwanted-scans", Every: 5 * time.Second, Run: job.Plain(s.EraseUnwanted), Failure: job.Warn("unwanted scans stay in the quarantine"),
	}
}

// keepReturned is how long an officer can read why a scan was returned. No unit will correct it.
const keepReturned = 7 * 24 * time.Hour

// EraseUnwanted removes from the quarantine the scans that will never be registered. They show items that may be purged or destroyed.
func (s *Service) EraseUnwanted(context.Context) (failed error) {
	for _, sub := range s.c.Quarantine.List(intake.Filter{Phases: []intake.Phase{intake.Inspected, intake.Returned}}) {
		if !recordinfo.IsScan(sub.Batch) {
			continue
		}
		unwanted, err := s.isUnwanted(sub)
		if err == nil && unwanted {
			err = s.c.Quarantine.Erase(sub.ID)
		}
		failed = errors.Join(failed, err)
	}
	return failed
}

func (s *Service) isUnwanted(summary intake.Summary) (bool, error) {
	sub, _, err := s.c.Quarantine.Submission(summary.ID)
	if err != nil {
		return false, err
	}
	x, err := recordinfo.ScanOf(s.c.Ledger.State(), sub)
	if x == nil {
		return false, err
	}

	original, err := s.c.Ledger.State().RecordBySeq(x.GetSeq())
	if registry.Blocked(original) && original.GetPurgedAtMillis() == 0 { // a block deletes nothing, since it may be lifted
		return false, err
	}

	// Nor does an amendment or a cancellation: the scan goes to the item's next version, or its registrar returns it.
	lineage := s.c.Ledger.State().Lineage()
	isGone := func(v registry.Version) bool { return recordinfo.ItemStanding(v.Record, v.Ordinal).Gone() }
	gone := recordinfo.StandingOf(original).Gone() || slices.ContainsFunc(lineage.Scanned(registry.Version{Record: &registrypb.Record{ScanOf: x}}), isGone)
	if err := errors.Join(err, lineage.Err()); err != nil {
		return false, err
	}
	return gone || summary.Phase == intake.Returned && time.Since(summary.ChangedAt) > keepReturned, nil
}
