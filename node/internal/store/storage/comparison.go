package storage

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"dengbei/chunkstore"
	"dengbei/node/config"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry/registrypb"
	"dengbei/replication/manifest"
)

// A receipt or a confirmed deletion says what a disk had once. After a snapshot was put back, or a volume was away, it may have anything.

// errOutdated says that an order has deleted files while they were compared.
var errOutdated = errors.New("the repository has changed during the comparison")

// Difference is what a copy lacks of the files that the registry says it has.
type Difference struct {
	Missing []MissingFile // by name
	Gap     error         // why the files of later manifests were not looked for
}

// MissingFile is a registered file that is not here with its size.
type MissingFile struct {
	manifest.File
	FoundBytes int64 // negative if nothing has its name
}

func (d Difference) incomplete() bool { return len(d.Missing) > 0 || d.Gap != nil }

// Compare is the comparison for a check: it also reads the documents, and has damaged ones repaired.
func (s *Service) Compare(ctx context.Context, id string) (Difference, error) {
	return s.compareNow(ctx, id, true)
}

// CompareForPeer reports whether a copy is complete, to its owner or to a centre that wants to give up its own.
func (s *Service) CompareForPeer(ctx context.Context, id string) (complete bool, _ error) {
	if err := s.holdings.allowContent(ctx, id); err != nil {
		return false, fmt.Errorf("%w: %w", err, rpc.ErrDenied)
	}
	outdated := s.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE)

	d, err := s.compareNow(ctx, id, false)
	if err == nil && !d.incomplete() {
		return outdated == nil, outdated // a replica that was put back agrees with its disk
	}

	s.disks.request(id)
	if errors.Is(err, rpc.ErrVolume) {
		return false, nil
	}
	return false, err
}

func (s *Service) compareNow(ctx context.Context, id string, readDocuments bool) (Difference, error) {
	c, err := s.localCopy(id)
	if err != nil {
		return Difference{}, err
	}

	d, err := s.compare(ctx, c, readDocuments)
	if errors.Is(err, errOutdated) {
		d, err = s.compare(ctx, c, readDocuments)
	}
	return d, err
}

// compare lists one copy, and has what it lacks fetched in the background. It reads no file but the manifests.
func (s *Service) compare(ctx context.Context, c localCopy, readDocuments bool) (d Difference, _ error) {
	sequence, err := s.promised(c)
	if err != nil || sequence == 0 {
		return d, err
	}
	store, err := s.openForComparison(c, sequence)
	if err != nil {
		return d, err
	}

	set, gap, err := s.repos.ExpectedAt(ctx, c.GetId(), sequence)
	if err != nil {
		return d, err
	}
	d.Gap = gap
	if d.Missing, err = missingFrom(ctx, store, set, readDocuments); err != nil || !d.incomplete() {
		return d, err
	}

	now, errNow := s.promised(c)
	later, err := s.ledger.State().ReleasesAfter(c.GetId(), sequence)
	if err := errors.Join(errNow, err, ctx.Err()); err != nil {
		return d, err
	}
	if now < sequence || now > sequence && len(later) > 0 {
		return d, errOutdated
	}
	return d, s.startRepair(ctx, c, store, d, later)
}

// openForComparison makes the directory of a copy anew if that is gone. An unreachable volume is an error.
func (s *Service) openForComparison(c localCopy, sequence uint64) (*filestore.Store, error) {
	id := c.GetId()
	_, err := s.repos.openFiles(id)
	if errors.Is(err, chunkstore.ErrNotRepository) {
		// The data directory has no mark that tells an unmounted folder from an empty one, so the only copy is left for people to find.
		others, unknown := s.replacements(id, sequence)
		if unknown != nil || c.role == copyOwn && len(others) == 0 && s.holdings.Volumes.VolumeOf(id) == config.DataVolume {
			return nil, errors.Join(err, unknown)
		}
		_, err = s.repos.createFiles(id)
	}
	if err != nil {
		return nil, err
	}
	return s.holdings.Store(id, false)
}

// missingFrom returns the files of a set that a store lacks.
func missingFrom(ctx context.Context, store *filestore.Store, set manifest.Set, readDocuments bool) (missing []MissingFile, _ error) {
	sizes, err := listSizes(ctx, store.Files, chunkstore.Config, chunkstore.Key, chunkstore.Pack, chunkstore.Index, chunkstore.Snapshot)
	if err != nil {
		return nil, err
	}
	look := func(text string) (size int64, here bool, _ error) {
		switch _, isDocument := filestore.DocumentDigest(text); {
		case isDocument && readDocuments:
			return store.Has(ctx, text)
		case isDocument:
			return store.Size(ctx, text)
		}
		name, err := store.Name(text)
		size, here = sizes[name]
		return size, here, err
	}

	for f := range set.Files() {
		switch size, here, err := look(f.Name); {
		case err != nil:
			return nil, err
		case !here:
			missing = append(missing, MissingFile{f, -1})
		case size != f.SizeBytes:
			missing = append(missing, MissingFile{f, size})
		}
	}
	return missing, nil
}

// startRepair leaves the fetching to the job for losses at the owner, and to the replicator at a holder. later are the orders after the
// compared backup.
func (s *Service) startRepair(ctx context.Context, c localCopy, store *filestore.Store, d Difference, later []*registrypb.Release) error {
	var names []string
	for _, f := range d.Missing {
		names = append(names, f.Name)
	}

	switch {
	case c.role == copyOwn:
		s.repos.NoteDamaged(c.GetId(), names...)
		return nil
	case c.role == copyLeft, c.role == copyFormer && slices.ContainsFunc(later, IsDestruction):
		return nil // nobody needs it, or the repair would bring destroyed content back
	}

	var damaged []chunkstore.Name
	for _, f := range d.Missing {
		if name, err := store.Name(f.Name); err == nil && (f.FoundBytes >= 0 || name.Kind == chunkstore.Config) {
			damaged = append(damaged, name)
		}
	}

	last := s.disks.get(c.GetId())
	if last.basis.role != c.role {
		last = comparison{} // nobody was told of what a spare copy lacked
	}
	if slices.ContainsFunc(names, last.isNewlyMissing) {
		s.incidents.Raise(alarm.Healed, message.New("copy.incomplete"),
			message.New("copy.missing_files", "n", fmt.Sprint(len(names)), "repository", c.GetId()))
	}
	return s.mendHeld(ctx, c.GetId(), damaged)
}
