// Package carryover gives the items of a cancelled import or a purged record what staff had done to them, when they come in again.
//
// Their registration names their predecessors, and has their labels, appraised terms and holds at once. A job then registers their
// corrections and copies their scans. All of it works from the registry and the repositories, so every step can be repeated, also
// after a recovery. docs/formats/carry-over.md has the rules.
package carryover

import (
	"context"
	"errors"
	"sync"
	"time"

	"dengbei/node/internal/accession/rescan"
	"dengbei/node/internal/custody/correction"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/records"
	"dengbei/node/internal/holdings/search"
	"dengbei/node/internal/host/incident"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// Config is what a [Service] works with.
type Config struct {
	Centre       string
	Incidents    *incident.Reporter
	Keys         *keyring.Keys
	Ledger       *ledger.Ledger
	Losses       *ledger.Losses
	Repositories *storage.Repositories
	Lists        *itemlist.Lists
	Records      *records.Service
	Search       *search.Service
	Scans        *rescan.Service
	Corrections  *correction.Service

	Restricted func() bool // after a rollback
	// EarlierRecords returns the positions of the records that may have had some items of an import, in order.
	EarlierRecords func(context.Context, []*item.Item) ([]uint64, error)
}

// Service carries work over. It is safe for concurrent use.
type Service struct {
	c Config

	finishing sync.Mutex      // guards onlyScans, held while work is registered
	onlyScans map[uint64]bool // the records that have their corrections, and wait for scans
}

// New returns the service.
func New(c Config) *Service { return &Service{c: c, onlyScans: map[uint64]bool{}} }

func (s *Service) finishCommand(seq uint64, left []uint64) *registrypb.Command {
	return &registrypb.Command{Kind: &registrypb.Command_FinishWork{FinishWork: &registrypb.FinishWork{Authority: s.c.Centre, Seq: seq, LeftScans: left}}}
}

// Job runs [Service.FinishAll].
func (s *Service) Job() job.Job {
	return job.Job{
		Name: "carry-over", Every: 5 * time.Second, Retry: job.Backoff{First: 5 * time.Second, Max: time.Minute},
		Failure: job.Warn("items that were registered again still lack their corrections or scans"), Run: job.Plain(s.FinishAll),
	}
}

// FinishAll registers the corrections and scans that this centre's records await. One that fails holds up no other.
func (s *Service) FinishAll(ctx context.Context) (failed error) {
	s.finishing.Lock()
	defer s.finishing.Unlock()

	seqs, err := s.c.Ledger.State().AwaitingWork()
	if err != nil || len(seqs) == 0 {
		return err
	}
	if recovering, err := s.c.Repositories.Recovering(); err != nil || recovering || s.c.Restricted() {
		return err
	}

	for _, seq := range seqs {
		rec, err := s.c.Ledger.State().RecordBySeq(seq)
		if err != nil {
			return err
		}
		if !s.c.Ledger.State().Keeps(s.c.Centre, rec) || !registry.MayHaveItemsInForce(rec) || s.c.Losses.Has(rec.GetNumber()) {
			continue
		}
		if err := s.finish(ctx, rec); err != nil && !errors.Is(err, errWaits) && !errors.Is(err, rpc.ErrNotPublished) {
			failed = errors.Join(failed, message.New("about.record", "record", rec.GetNumber()).Wrap(err))
		}
	}
	return failed
}

// errWaits is returned for work that goes on when a person has decided something.
var errWaits = errors.New("it waits for an officer")

func (s *Service) finish(ctx context.Context, rec *registrypb.Record) error {
	if s.onlyScans[rec.GetSeq()] && !s.c.Scans.TakesCopies(rec) {
		return errWaits
	}

	s.c.Lists.Await(ctx)
	awaited, err := s.awaitedBy(ctx, rec)
	if err != nil {
		return err
	}

	corrections := map[int][]correction.Carried{}
	for ordinal, w := range awaited {
		corrections[ordinal] = w.Corrections
	}
	if err := s.c.Corrections.Carry(ctx, rec, corrections); err != nil {
		return err
	}

	left, err := s.copyScans(ctx, rec, awaited)
	if s.onlyScans[rec.GetSeq()] = errors.Is(err, errWaits); err != nil {
		return err
	}
	delete(s.onlyScans, rec.GetSeq())

	var seqs []uint64
	for _, scans := range left {
		seqs = append(seqs, scans.GetSeq())
		s.c.Incidents.Raise(alarm.Failure, message.New("about.record", "record", rec.GetNumber()), message.New("scan.not_carried", "record", scans.GetNumber()))
	}
	_, err = s.c.Ledger.ProposeOne(ctx, s.finishCommand(rec.GetSeq(), seqs))
	return err
}
