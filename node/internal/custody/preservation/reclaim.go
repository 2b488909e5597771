package preservation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"dengbei/chunkstore/prune"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/store/storage"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

const (
	reclaimDelay = 10 * time.Minute // after a start
	reclaimEvery = time.Hour
	reclaimAgain = 2 * time.Minute // while holders fetch what was rewritten

	// unusedEvery is how often a repository that has changed is searched for unused files. That reads all its directories.
	unusedEvery = 7 * 24 * time.Hour
)

// reclaimJob gives back the space of expired versions, unused files and surplus copies.
func (s *Service) reclaimJob() job.Job {
	return job.Job{
		Name: "reclaim-space", Delay: reclaimDelay, Every: reclaimEvery, Failure: job.Warn("expired versions, unused files or surplus copies stay for now"),
		Run: func(ctx context.Context) (time.Duration, error) {
			waits, err := s.Reclaim(ctx)
			if waits && err == nil {
				return reclaimAgain, nil
			}
			return 0, err
		},
	}
}

// Reclaim issues the deletion orders that need no officer. waits says that one of them waits for holders or for a registration.
func (s *Service) Reclaim(ctx context.Context) (waits bool, err error) {
	return s.issueOrders(ctx, s.orderAgain, s.afterGuarded(s.expire), s.afterGuarded(s.releaseUnused), s.storage.ReleaseSurplusCopies)
}

// issueOrders takes some steps in each repository, unless this centre may not delete now. Only the first needs no trusted clock.
func (s *Service) issueOrders(ctx context.Context, steps ...func(context.Context, *registrypb.Repository) error) (waits bool, err error) {
	if recovering, err := s.repos.Recovering(); err != nil || recovering {
		return false, err
	}
	err = errors.Join(s.storage.Objection(s.cfg.Centre, nil), s.ledger.CheckDecisions(s.cfg.Centre))
	if errors.Is(err, rpc.ErrState) {
		return false, nil
	} else if errors.Is(err, registry.ErrRebuilding) || errors.Is(err, rpc.ErrRolledBack) { // this server may lack a hold
		return true, nil
	} else if err != nil {
		return false, err
	}
	all, err := s.ledger.State().Repositories(s.cfg.Centre)
	if err != nil {
		return false, err
	}
	if s.ledger.RegistryAhead() || s.ledger.DateInDoubt() { // versions would expire early, and holders could not count their wait
		steps = steps[:1]
	}
	var failed []error
	for _, r := range all {
		for _, step := range steps {
			switch err := step(ctx, r); {
			case errors.Is(err, registry.ErrDisposalWaits), errors.Is(err, registry.ErrDateUnconfirmed), errors.Is(err, rpc.ErrState):
				waits = true
			case err != nil:
				failed = append(failed, message.New("about.repository", "repository", r.GetId()).Wrap(err))
			}
		}
	}
	return waits, errors.Join(failed...)
}

// expire releases the expired versions in the repository of a series.
func (s *Service) expire(ctx context.Context, r *registrypb.Repository) error {
	if r.GetSeries() == nil {
		return nil
	}
	versions, err := s.expired(r)
	if err != nil || len(versions) == 0 {
		return err
	}
	versions = versions[:min(len(versions), registry.MaxAppraised)]
	if err := s.remove(ctx, r, registrypb.OrderReason_ORDER_REASON_EXPIRY, versions); err != nil {
		return err
	}
	s.forgetDestroyed(ctx, versions)
	return nil
}

// expired returns the versions in a repository that the registry lets expire, less those that have to stay for a suspect one.
func (s *Service) expired(r *registrypb.Repository) ([]*registrypb.Record, error) {
	state, unit, name := s.ledger.State(), r.GetSeries().GetUnit(), r.GetSeries().GetName()
	now := state.NowMillis()
	history, _, unjudged := s.records.Suspects().Judge(unit, name)
	entry, unknown := state.Unit(unit)
	versions, err := state.Expired(unit, name)
	if err := cmp.Or(err, unknown, unjudged); err != nil {
		return nil, err
	}
	expirable := history.Expirable(registry.Agreed(entry, now).GetRetention(), now, s.losses.Has)
	return slices.DeleteFunc(versions, func(v *registrypb.Record) bool {
		assigned := registry.CurrentUnit(v) != unit // its unit has not signed this rule
		return assigned || v.GetRepository() != r.GetId() || !expirable[v.GetVersion()] || s.records.KeptAsOriginal(v) != nil
	}), nil
}

// stillExpired checks an expiry just before its order: a version may have become suspect while the repository was rewritten.
func (s *Service) stillExpired(ctx context.Context, r *registrypb.Repository, versions []*registrypb.Record) error {
	if err := s.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return err
	}
	now, err := s.expired(r)
	if err == nil && !slices.EqualFunc(now[:min(len(now), len(versions))], versions, func(a, b *registrypb.Record) bool { return a.GetSeq() == b.GetSeq() }) {
		return fmt.Errorf("the series has changed meanwhile: %w", registry.ErrDisposalWaits)
	}
	return err
}

// unusedSearch is when a repository was last searched for unused files, and what it was like then.
type unusedSearch struct {
	At       time.Time `json:"at"`
	Sequence uint64    `json:"sequence"` // of its newest manifest
	Closed   bool      `json:"closed"`
}

// releaseUnused releases the files of a repository that no snapshot needs: those of failed backups, which the next backup has registered
// along with its own.
func (s *Service) releaseUnused(ctx context.Context, r *registrypb.Repository) error {
	head, err := s.ledger.State().Head(r.GetId())
	if errors.Is(err, registry.ErrNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	lost, err := s.ledger.State().LostRecords(r.GetOwner())
	if err != nil || slices.ContainsFunc(lost, func(rec *registrypb.Record) bool { return rec.GetRepository() == r.GetId() }) {
		return err // what is left of a lost record looks unused
	}
	why, err := s.repos.Closed(r.GetId())
	if err != nil {
		return err
	}
	var last unusedSearch
	if err := datadir.LoadProgress(s.cfg, s.log, datadir.Unused, r.GetId(), &last); err != nil {
		return err
	}
	now := unusedSearch{At: s.ledger.Now(), Sequence: head.GetSequence(), Closed: why != ""}
	if now.At.Sub(last.At).Abs() < unusedEvery || now.Sequence == last.Sequence && now.Closed == last.Closed {
		return nil
	}
	err = s.remove(ctx, r, registrypb.OrderReason_ORDER_REASON_UNUSED_FILES, nil)
	if errors.Is(err, rpc.ErrLost) || errors.Is(err, prune.ErrUnsafe) { // nobody can tell what a damaged repository needs
		s.log.Warn("a repository cannot be searched for unused files", "repository", r.GetId(), "err", err)
	} else if err != nil {
		return err
	}
	return datadir.SaveProgress(s.cfg, datadir.Unused, r.GetId(), now)
}

// remove takes records, or without any the unused files, out of one repository. The error matches [registry.ErrDisposalWaits] while a
// holder lacks something.
func (s *Service) remove(ctx context.Context, r *registrypb.Repository, reason registrypb.OrderReason, records []*registrypb.Record) error {
	s.disposing.Lock()
	defer s.disposing.Unlock()
	d := &Destruction{Service: s, Reason: reason, ID: storage.NewOrderID(), Records: records}
	// A plan is checked anew each time, with registration paused. That is not worth it while a holder is away.
	waits, err := s.storage.BehindPlan(r, d.removal())
	if err == nil && len(waits) == 0 {
		waits, err = d.Prepare(ctx, r)
	}
	if err := awaitHolders(waits, err); err != nil {
		return err
	}
	if d.empty && len(records) == 0 {
		return nil
	}
	if len(records) > 0 {
		if err := d.keepLists(ctx, len(records)*maxVersionListBytes); err != nil {
			return err
		}
	}
	return d.release(ctx, r)
}

// awaitHolders turns the holders that lack the files of a plan into an error.
func awaitHolders(behind []string, err error) error {
	if err == nil && len(behind) > 0 {
		return fmt.Errorf("centres %v first have to fetch something: %w", behind, registry.ErrDisposalWaits)
	}
	return err
}
