package storage

import (
	"context"
	"crypto/ed25519"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"dengbei/node/internal/host/job"
	"dengbei/node/internal/store/volumes"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

var errIncomplete = errors.New("a copy lacks files")

// comparison is the outcome of the last one of a copy. It is kept in memory only, so each start compares every copy.
type comparison struct {
	basis      comparisonBasis
	incomplete bool
	missing    []MissingFile // by name
	promised   uint64        // the backup that named them
	cleared    bool          // no file of a confirmed order is here
	settled    bool          // nor a surplus copy that was given up and may go
}

// awaited returns the file until whose return another listing would tell nothing new, or nil. Files come in order, so each listing finds
// half as many missing.
func (c comparison) awaited() *MissingFile {
	if len(c.missing) == 0 {
		return nil
	}
	return &c.missing[len(c.missing)/2]
}

func (c comparison) isNewlyMissing(name string) bool {
	_, known := slices.BinarySearchFunc(c.missing, name, func(f MissingFile, name string) int { return strings.Compare(f.Name, name) })
	return !known
}

// comparisonBasis is what a comparison holds for.
type comparisonBasis struct {
	presence volumes.Presence
	role     copyRole
	requests uint64
	empty    bool // nothing is promised yet
}

// disks knows which copies have to be compared.
type disks struct {
	version atomic.Uint64 // rises with each request

	mu        sync.Mutex        // guards the rest, for an instant
	requested map[string]uint64 // by repository; "" counts for all
	last      map[string]comparison
}

func (d *disks) request(id string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.requested[id]++
	d.version.Add(1)
}

// requests is never 0: the start counts as one.
func (d *disks) requests(id string) uint64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return 1 + d.requested[""] + d.requested[id]
}

func (d *disks) get(id string) comparison {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.last[id]
}

func (d *disks) set(id string, c comparison) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.last[id] = c
}

// CompareSoon has every copy compared with the registry again, in the background.
func (s *Service) CompareSoon() { s.disks.request("") }

// NoteReceived lets a repaired copy count again without delay.
func (s *Service) NoteReceived(id, name string) {
	if awaited := s.disks.get(id).awaited(); awaited != nil && awaited.Name == name {
		s.disks.version.Add(1)
	}
}

// Incomplete reports whether the last comparison of a copy has failed, or has found files missing.
func (s *Service) Incomplete(id string) bool { return s.disks.get(id).incomplete }

func (s *Service) comparisonJob() job.Job {
	return job.Job{
		Name: "compare-disks", Retry: job.Backoff{First: time.Second, Max: 30 * time.Second},
		Every:   10 * time.Minute, // for changed roles, and reports that have waited for an upgrade; it lists nothing by itself
		Version: s.comparisonVersion,
		Failure: job.Warn("a disk is not compared with the registry yet"),
		Run: job.Plain(func(ctx context.Context) error {
			// A replica that was put back with its disk agrees with it.
			if err := s.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
				return job.Handled(err)
			}
			waits, err := s.CompareDue(ctx)
			if waits && err == nil {
				return job.Handled(errIncomplete)
			}
			return err
		}),
	}
}

// comparisonVersion changes when a copy may need a comparison or a report.
func (s *Service) comparisonVersion() uint64 {
	state := s.ledger.State()
	version := s.disks.version.Load() + s.holdings.Volumes.Changes() + s.repos.damage.changes.Load() + s.repos.lateRepairs.Load() + state.Revision("")

	s.disks.mu.Lock()
	defer s.disks.mu.Unlock()
	for id, c := range s.disks.last {
		if c.basis.role == copyOwn && c.basis.empty { // a recovered owner reports it with its first backup
			version += state.Revision(id)
		}
	}
	return version
}

// CompareDue compares the copies that may have changed, reports whether they count, and deletes what has come back. waits says that
// some are not in order yet.
func (s *Service) CompareDue(ctx context.Context) (waits bool, failed error) {
	s.comparing.Lock()
	defer s.comparing.Unlock()

	all, err := s.localCopies()
	if err != nil {
		return false, err
	}
	for _, c := range all {
		done, err := s.reconcile(ctx, c)
		waits = waits || !done

		// These pass, or have an alarm of their own.
		expected := errors.Is(err, errOutdated) || errors.Is(err, rpc.ErrVolume) || errors.Is(err, rpc.ErrUndeleted) || errors.Is(err, rpc.ErrAway)
		if err != nil && !expected {
			failed = errors.Join(failed, message.New("about.repository", "repository", c.GetId()).Wrap(err))
		}
	}
	return waits, failed
}

// reconcile brings one copy in line with the registry, as far as that goes without waiting.
func (s *Service) reconcile(ctx context.Context, c localCopy) (done bool, _ error) {
	id := c.GetId()
	promised, err := s.promised(c)
	if err != nil {
		return false, err
	}

	basis := comparisonBasis{s.holdings.Volumes.Presence(id), c.role, s.disks.requests(id), promised == 0}
	if c.role == copyOwn {
		basis.requests += s.repos.lateRepairs.Load()
	}
	if c.role == copyOwn && (basis.presence.Refilling || s.repos.awaitsRecovery(id)) {
		s.disks.set(id, comparison{incomplete: basis.presence.Refilling})
		keyLost, err := s.repos.KeyLost(id)
		return keyLost, errors.Join(err, s.report(ctx, c, true))
	}

	last, err := s.currentComparison(ctx, c, basis, promised)
	if err != nil {
		if !errors.Is(err, errOutdated) && !errors.Is(err, registry.ErrClosed) && ctx.Err() == nil {
			s.disks.set(id, comparison{incomplete: true}) // what cannot be listed cannot be restored either
			err = errors.Join(err, s.report(ctx, c, true))
		}
		return false, err
	}
	damaged, err := s.repos.Damaged(id)
	if err != nil {
		return false, err
	}
	incomplete := last.incomplete || damaged
	errReport := s.report(ctx, c, incomplete)

	// What has come back may be all that is left of the missing files' content.
	if !last.cleared && (!incomplete || c.role != copyOwn && c.role != copyCounts) {
		last.cleared, err = s.deleteAgain(ctx, c)
	}
	if !last.settled { // a copy that has to wait is looked at with the next round
		var errCopy error
		last.settled, errCopy = s.eraseCopyAgain(ctx, c)
		err = errors.Join(err, errCopy)
	}
	s.disks.set(id, last)
	return last.cleared && !incomplete && errReport == nil, errors.Join(errReport, err)
}

// currentComparison returns the last comparison of a copy if that still holds, or else makes one.
func (s *Service) currentComparison(ctx context.Context, c localCopy, basis comparisonBasis, promised uint64) (comparison, error) {
	last := s.disks.get(c.GetId())
	if last.basis == basis && (!last.incomplete || last.promised == promised && s.stillLacks(ctx, c.GetId(), last.awaited())) {
		return last, nil
	}

	d, err := s.compare(ctx, c, false)
	return comparison{basis: basis, incomplete: d.incomplete(), missing: d.Missing, promised: promised}, err
}

func (s *Service) stillLacks(ctx context.Context, id string, f *MissingFile) bool {
	store, err := s.holdings.Store(id, false)
	if err != nil || f == nil || s.repos.DeclaredLost(id, f.Name) {
		return false
	}
	size, here, err := store.Size(ctx, f.Name)
	return err == nil && (!here || size != f.SizeBytes)
}

// report registers whether a copy lacks files, unless the registry takes that view already.
func (s *Service) report(ctx context.Context, c localCopy, incomplete bool) error {
	state := s.ledger.State()
	standing, errStanding := s.standingHere(c.GetId())
	last, err := state.CopyReport(c.GetId(), s.cfg.Centre)
	if err := errors.Join(errStanding, err); err != nil {
		return err
	}
	registered := last.GetSerial() == s.holdings.serial && last.GetIncomplete() || standing.Fault == registry.CopyUnconfirmed
	if incomplete == registered || incomplete && standing.Centre == "" {
		return nil
	}

	report := &registrypb.CopyReport{
		Repository: c.GetId(), Centre: s.cfg.Centre, Serial: s.holdings.serial, Number: last.GetNumber() + 1,
		AsOwner: c.role == copyOwn, Incomplete: incomplete,
	}
	network, errNetwork := state.Network()
	keys, err := s.keys.Signing()
	if err := errors.Join(errNetwork, err); err != nil {
		return err
	}
	report.Signature = ed25519.Sign(keys.Receipt, registry.CopyReportStatement(network.GetOrigin(), report))
	_, err = s.ledger.ProposeOne(ctx, reportCommand(report))
	return err
}

func reportCommand(report *registrypb.CopyReport) *registrypb.Command {
	return &registrypb.Command{Kind: &registrypb.Command_ReportCopy{ReportCopy: report}}
}
