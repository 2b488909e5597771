package storage

import (
	"context"
	"crypto/rand"
	"errors"
	"math"
	"slices"
	"strings"
	"time"

	"dengbei/node/internal/store/fetch"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/message"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/replication"
	"dengbei/replication/manifest"
)

const (
	// Before a copy is given up, another one shows so many pieces within this time.
	proofLeaves  = 4
	proofTimeout = 20 * time.Second
)

// Replaceable returns an error unless another centre has all that this one has of a repository, and proves it now. The registry
// takes hours to learn of a fire.
func (s *Service) Replaceable(ctx context.Context, id string) error {
	all, err := s.localCopies()
	i := slices.IndexFunc(all, func(c localCopy) bool { return c.GetId() == id })
	if err != nil || i < 0 {
		return err
	}
	sequence, err := s.promised(all[i])
	if err != nil || sequence == 0 {
		return err
	}
	others, err := s.replacements(id, sequence)
	if err != nil {
		return err
	}
	if len(others) == 0 {
		return message.New("copy.last", "repository", id)
	}
	if all[i].role == copyLeft { // it is not needed, and nobody answers its audits
		return nil
	}

	var unproven []string
	for _, c := range others {
		if err = s.prove(ctx, id, c); err == nil {
			return nil
		}
		unproven = append(unproven, c.Centre)
	}
	s.log.Warn("no other copy is proven", "repository", id, "err", err)
	return message.New("copy.unanswered", "centres", strings.Join(unproven, " or "), "repository", id)
}

// replacements returns the copies elsewhere for which this centre may give up its copy of a backup.
func (s *Service) replacements(id string, sequence uint64) ([]registry.CopyStanding, error) {
	all, err := s.ledger.State().CopyStandings(id)
	return slices.DeleteFunc(all, func(c registry.CopyStanding) bool { return c.Centre == s.cfg.Centre || !c.Replaces(sequence) }), err
}

// prove audits a copy.
func (s *Service) prove(ctx context.Context, id string, c registry.CopyStanding) error {
	set, gap, err := s.repos.ExpectedAt(ctx, id, c.Whole)
	newest, errNewest := s.ledger.State().Manifest(id, c.Whole)
	member, errMember := s.ledger.State().Member(c.Centre)
	if err := errors.Join(err, gap, errNewest, errMember); err != nil {
		return err
	}

	leaves := set.Draw([]byte(rand.Text()), proofLeaves)
	if f, ok := set.File("snapshots/" + newest.GetSnapshot()); ok { // a disk that was put back lacks the newest files
		leaves = append(leaves, manifest.Leaf{File: f})
	}

	ctx, cancel := context.WithTimeout(ctx, proofTimeout)
	defer cancel()
	source := replication.Source{ServerID: registry.MemberID(member)}
	source.Client, err = s.holdings.Dial(ctx, source.ServerID)
	for i := 0; i < len(leaves) && err == nil; i++ {
		err = replication.Audit(ctx, source, id, leaves[i])
	}
	return err
}

// Refill fetches a repository whose volume was lost. A held copy is left to the replicator. What no centre has is reported as lost, as
// after a scrub, and closes the repository.
func (s *Service) Refill(ctx context.Context, id string) error {
	r, err := s.ledger.State().Repository(id)
	if errors.Is(err, registry.ErrNotFound) {
		return nil
	} else if err != nil {
		return err
	}
	defer s.disks.request(id) // which also deletes what an order has released meanwhile
	if !s.repos.owns(id) {
		return s.replicator.Mend(id)
	}

	defer s.repos.Forget(id) // its index may name packs that were never registered
	store, err := s.holdings.Store(id, true)
	if err != nil {
		return err
	}
	for _, f := range r.GetFiles() { // no manifest names them before the first backup
		if err := (filestore.RepairingStore{Store: store}).Take(ctx, f); err != nil {
			return err
		}
	}
	set, gap, err := s.repos.ExpectedAt(ctx, id, math.MaxUint64)
	if err != nil || gap != nil && !errors.Is(gap, rpc.ErrLost) {
		return errors.Join(err, gap)
	}

	result, err := s.repos.Fetcher.Files(ctx, fetch.Request{Repository: id, Files: slices.Collect(set.Files()), Store: store})
	if err != nil {
		return err
	}

	// One file that is really lost has the whole repository surveyed.
	for _, name := range result.Missing {
		f, _ := set.File(name)
		if _, err := s.scrubFile(ctx, store, true, f); errors.Is(err, rpc.ErrLost) {
			break
		} else if err != nil {
			return err
		}
	}
	return nil
}
