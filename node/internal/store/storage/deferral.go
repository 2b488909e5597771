package storage

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"dengbei/chunkstore"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/store/volumes"
	"dengbei/node/nodepb"
	"dengbei/registry/registrypb"
	"dengbei/replication/manifest"
)

// deferralKey names an order. The sequence of a surplus copy is 0.
type deferralKey struct {
	repository string
	sequence   uint64
}

func keyOf(x *registrypb.Release) deferralKey {
	return deferralKey{x.GetRepository(), x.GetManifestSequence()}
}

// deferral is a deletion whose files are out of use, and which waits for object lock.
type deferral struct {
	volumes.Wait
	file string // that is locked longest, if the order names it
}

// deferrals are kept in memory: after a start, the first attempt at each open order finds them again.
type deferrals struct {
	mu  sync.Mutex // guards all, held for an instant
	all map[deferralKey]deferral
}

func (d *deferrals) get(key deferralKey) deferral {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.all[key]
}

// note keeps the outcome of an attempt, and returns it.
func (d *deferrals) note(key deferralKey, file string, now time.Time, outcome error) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.all == nil {
		d.all = map[deferralKey]deferral{}
	}
	if lock, ok := errors.AsType[*volumes.LockedError](outcome); ok {
		d.all[key] = deferral{d.all[key].After(lock, now), file}
	} else if outcome == nil {
		delete(d.all, key)
	}
	return outcome
}

// otherLocks returns the lock on content of an order that is not in the files which were just erased.
func (k *Repositories) otherLocks(ctx context.Context, files volumes.Files, x *registrypb.Release, set manifest.Set) error {
	known, err := k.ledger.State().Deferral(x, k.cfg.Centre)
	if err != nil || !IsDestruction(x) {
		return err
	}
	if until := call.TimeOf(known.GetLockedUntilMillis()); until.After(k.ledger.Now()) && !k.volumes.InBucket(x.GetRepository()) {
		self, err := k.ledger.State().Member(k.cfg.Centre)
		if err != nil || self.GetSerial() != known.GetHolderSerial() { // the centre was recovered without its bucket
			return cmp.Or[error](err, &volumes.LockedError{Until: until})
		}
	}
	// A failed backup or an earlier order may have left the same content in another pack.
	return volumes.Sweep(ctx, files, inSet(set), time.UnixMilli(x.GetReleasedAtMillis()))
}

func inSet(set manifest.Set) func(chunkstore.Name) bool {
	return func(name chunkstore.Name) bool { _, ok := set.File(name.String()); return ok }
}

// reportLock registers that an order waits here, unless the registry knows that.
func (s *Service) reportLock(ctx context.Context, x *registrypb.Release, lock *volumes.LockedError) error {
	state, d := s.ledger.State(), &registrypb.Deletion{Locked: true, LockedUntilMillis: call.MillisOf(lock.Until)}
	known, err := state.Deferral(x, s.cfg.Centre)
	if err != nil || known != nil && known.GetLockedUntilMillis() == d.GetLockedUntilMillis() {
		return err
	}
	return s.putDeletion(ctx, x, d)
}

// DueDeletions lists the repositories in which deletions wait for object lock, each with its last date.
func (s *Service) DueDeletions(_, _ time.Time) (items []*nodepb.DueItem, _ error) {
	s.repos.deferrals.mu.Lock()
	defer s.repos.deferrals.mu.Unlock()
	all := map[string]volumes.Locks{}
	for key, d := range s.repos.deferrals.all {
		locks := all[key.repository]
		_ = locks.Add(d.Lock) // returns only other errors
		all[key.repository] = locks
	}
	for _, id := range slices.Sorted(maps.Keys(all)) {
		lock := all[id].Longest
		items = append(items, call.Remind(&nodepb.DueItem{Kind: "deletion", Subject: id, UntilMillis: call.MillisOf(lock.Until)}, lock.Coded()))
	}
	return items, nil
}

// sweepJob deletes what object lock has kept of temporary and repaired files, which no order names.
func (s *Service) sweepJob() job.Job {
	return job.Job{
		Name: "old-versions", Delay: time.Minute, Every: 24 * time.Hour, Failure: job.Warn("old versions stay in a bucket"), Run: job.Plain(s.SweepAll),
	}
}

// SweepAll deletes old versions in every repository that lies in a bucket.
func (s *Service) SweepAll(ctx context.Context) error {
	all, failed := s.keptFiles()
	for _, k := range all {
		id := k.UpTo.GetRepository()
		if !s.holdings.Volumes.InBucket(id) {
			continue
		}
		store, errStore := s.holdings.Store(id, false)
		set, gap, err := s.repos.SetAt(ctx, id, k.UpTo.GetSequence())
		if err = errors.Join(errStore, gap, err); err == nil {
			err = volumes.Sweep(ctx, store.Files, inSet(set), time.Time{})
		}
		failed = errors.Join(failed, err)
	}
	return failed
}
