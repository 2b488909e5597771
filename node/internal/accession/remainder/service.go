// Package remainder registers the items of a blocked record again that are not classified, so that the record can be purged whole. It
// decides which items can be parted from the classified ones, and not whether that is wanted. docs/formats/purge.md has the rules.
//
// It stores nothing of its own. Each step works from the registry and the quarantine, and can be repeated.
package remainder

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"

	"dengbei/node/config"
	"dengbei/node/internal/accession/ingest"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/holdings/search"
	"dengbei/node/internal/render"
	"dengbei/node/internal/store/payload"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// Config is what a [Service] works with.
type Config struct {
	Node         config.Config
	Keys         *keyring.Keys
	Ledger       *ledger.Ledger
	Losses       *ledger.Losses
	Repositories *storage.Repositories
	Lists        *itemlist.Lists
	Search       *search.Service
	Quarantine   *intake.Quarantine
	Pipeline     *ingest.Pipeline
	Ingest       *ingest.Service
	Renderer     *render.Renderer
}

// Service makes remainders. It is safe for concurrent use.
type Service struct {
	c Config

	submitting sync.Mutex // so that a record has one remainder on its way at a time

	mu         sync.Mutex // guards plans and undrawable, held for an instant
	plans      map[uint64]knownPlan
	undrawable map[uint64][]int // ordinals by record
}

// New returns the service.
func New(c Config) *Service {
	return &Service{c: c, plans: map[uint64]knownPlan{}, undrawable: map[uint64][]int{}}
}

// Waiting returns the remainders in the quarantine that are not registered: those of a record, or with "" all.
func (s *Service) Waiting(number string) []intake.Summary {
	isOther := func(x *intake.Summary) bool {
		return !recordinfo.IsRemainder(x.Batch) || number != "" && recordinfo.RemainderOf(x.Batch) != number
	}
	return s.c.Quarantine.List(intake.Filter{Phases: append(recordinfo.WaitingPhases(), intake.Returned, intake.Refused), Except: isOther})
}

// Submit puts the movable items of a blocked record into the quarantine, unless they are there. The pipeline registers them.
func (s *Service) Submit(ctx context.Context, p *registrypb.Purge) error {
	s.submitting.Lock()
	defer s.submitting.Unlock()
	state := s.c.Ledger.State()
	rec, err := state.BehindBlock(p.GetBlock().GetSeq())
	if err != nil || len(s.Waiting(rec.GetNumber())) > 0 {
		return err
	}
	if plan, err := s.Plan(ctx, p); err != nil || len(plan.Movable) == 0 {
		return err
	}
	if err := s.c.Ingest.MaySubmitOwn(); err != nil {
		return err
	}

	// This replica may not know yet of an item that was named, or of the last remainder.
	if err := s.c.Ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return err
	}
	if p, err = state.Purge(rec.GetSeq()); err != nil || !registry.KeepsWork(p) {
		return err
	}
	if rec, err = state.BehindBlock(rec.GetSeq()); err != nil {
		return err
	}

	d, _, err := s.draftOf(ctx, rec, p)
	if err != nil || len(d.items) == 0 {
		return err
	}
	return s.copy(ctx, rec, d)
}

// eraseForgotten makes room for a remainder whose registration a recovery of the network has lost.
func (s *Service) eraseForgotten(sub *intake.Submission) error {
	id, err := intake.ID(sub)
	if err != nil {
		return err
	}
	if known, _ := s.c.Quarantine.Summary(id); known.Phase != intake.Registered {
		return nil
	}
	if _, err := s.c.Ledger.State().Outcome(s.c.Node.Centre, id.Bytes()); !errors.Is(err, registry.ErrNotFound) {
		return err
	}
	return s.c.Quarantine.Erase(id)
}

// copy draws the new files of a draft, and puts it into the quarantine, which checks each file against its digests.
func (s *Service) copy(ctx context.Context, rec *registrypb.Record, d *draft) error {
	bag, err := s.c.Repositories.OpenReadableBag(ctx, rec)
	if err != nil {
		return err
	}
	files := new(payload.Folders).Stored(ctx, bag, s.c.Node.Path())
	defer files.Close()

	var drawn drawings
	defer drawn.close()
	if slices.ContainsFunc(d.items, func(x neighbour) bool { return len(x.cuts) > 0 }) {
		items, err := s.drawAll(ctx, rec, d.items, files, &drawn)
		if err != nil {
			return err
		}
		if d, _, err = s.draftWith(ctx, rec, items, nil); err != nil || len(d.items) == 0 {
			return err
		}
	}
	if err := s.eraseForgotten(d.sub); err != nil {
		return err
	}

	_, err = s.c.Ingest.SubmitDerived(ctx, d.sub, func(path string) (io.ReadCloser, error) {
		if path == cataloguePath {
			return d.openCatalogue(path)
		}
		if f := drawn.files[path]; f != nil {
			return io.NopCloser(f), nil
		}
		return files.Open(d.sources[path])
	})
	if err != nil {
		return fmt.Errorf("copy the other items of record %s: %w", rec.GetNumber(), err)
	}
	return nil
}

// DiscardOutdated erases the waiting remainders whose block has ended, or that have an item which must not or need not move any more.
func (s *Service) DiscardOutdated() (err error) {
	for _, x := range s.Waiting("") {
		outdated, failed := s.isOutdated(x)
		if outdated {
			_, failed = s.c.Pipeline.Discard(x.ID) // one that is being inspected goes next time
		}
		err = errors.Join(err, failed)
	}
	return err
}

func (s *Service) isOutdated(x intake.Summary) (bool, error) {
	state := s.c.Ledger.State()
	if _, err := state.Outcome(s.c.Node.Centre, x.ID.Bytes()); err == nil { // the pipeline is about to note that
		return false, nil
	}
	rec, err := state.RecordByNumber(recordinfo.RemainderOf(x.Batch))
	if err != nil {
		return errors.Is(err, registry.ErrNotFound), err
	}
	if !registry.Blocked(rec) || rec.GetDestroyedAtMillis() != 0 {
		return true, nil
	}

	p, err := state.Purge(rec.GetSeq())
	if err != nil || !registry.KeepsWork(p) {
		return err == nil, err
	}
	sub, _, err := s.c.Quarantine.Submission(x.ID)
	if err != nil {
		return false, err
	}
	ordinals, err := recordinfo.MovedOrdinals(sub)
	if err != nil {
		return false, err
	}
	if rec, err = state.BehindBlock(rec.GetSeq()); err != nil {
		return false, err
	}

	endedSince := sub.Records[0].Amends != "" && rec.GetEnded() != nil
	return endedSince || slices.ContainsFunc(ordinals, func(ordinal int) bool { return !isNeighbour(rec, p, ordinal) }), nil
}
