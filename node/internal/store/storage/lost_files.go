package storage

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/repository"
	"dengbei/node/identity"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/store/filestore"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/replication/manifest"
)

// ExpectedAt is [Repositories.SetAt] without the files that a copy of that sequence need not have: those that are lost, or were back
// only later.
func (k *Repositories) ExpectedAt(ctx context.Context, id string, sequence uint64) (set manifest.Set, gap, err error) {
	if set, gap, err = k.SetAt(ctx, id, sequence); err != nil {
		return set, gap, err
	}
	history, err := k.ledger.State().LossHistory(id)

	var lost []string
	for _, f := range history {
		if f.GetFoundSequence() == 0 || f.GetFoundSequence() > sequence {
			lost = append(lost, f.GetName())
		}
	}
	return set.Without(lost), gap, err
}

// DeclaredLost reports whether the registry says that no centre has a file. If it cannot be read, the file counts as any other.
func (k *Repositories) DeclaredLost(id, name string) bool {
	return k.lostFiles(id)[name]
}

// lostFiles is shared: do not change it.
func (k *Repositories) lostFiles(id string) map[string]bool {
	state := k.ledger.State()
	names, _ := k.lost.Get(state, id, id, func() (map[string]bool, error) { return state.LostFiles(id) })
	return names
}

// isOrderLost reports whether no centre has the list of the files that an order has released. Nobody can obey it.
func (k *Repositories) isOrderLost(x *registrypb.Release) bool {
	m, err := k.ledger.State().Manifest(x.GetRepository(), x.GetManifestSequence())
	return err == nil && k.DeclaredLost(x.GetRepository(), fmt.Sprintf("documents/%x", m.GetDigest()))
}

// DamageVersion changes when a file was found missing or damaged, or a lost one has turned up.
func (k *Repositories) DamageVersion() uint64 { return k.damageVersion.Load() }

// NoteReturned says that lost files may be here again.
func (k *Repositories) NoteReturned() { k.damageVersion.Add(1) }

// DamagedFiles returns the names of the files of one of this centre's repositories that have known damage.
func (k *Repositories) DamagedFiles(id string) ([]string, error) {
	k.damage.mu.Lock()
	defer k.damage.mu.Unlock()
	return k.damage.load(id)
}

// OpenThrough opens a repository of this centre through another view of its files. It keeps the index in memory, and repairs nothing.
func (k *Repositories) OpenThrough(ctx context.Context, id string, files repository.Files) (*repository.Repository, error) {
	password, err := identity.ReadPrivate(datadir.RepositoryPasswordPath(k.cfg, id))
	if err != nil {
		return nil, fmt.Errorf("password of repository %s: %w", id, err)
	}
	return repository.Open(ctx, files, strings.TrimSpace(string(password)), repository.Options{})
}

// Exclusive calls change as the only writer of a repository of this centre, whose set need not be known. change proposes through
// propose, and the repository is opened anew afterwards.
func (s *Service) Exclusive(ctx context.Context, id string, change func(propose func(*registrypb.Command) error) error) error {
	return s.pauser.WhilePaused(id, func() error {
		if err := s.repos.CatchUp(ctx); err != nil {
			return err
		}
		defer s.repos.Forget(id)

		return change(func(c *registrypb.Command) error {
			outcome, err := s.ledger.ProposeOne(ctx, c)
			if outcome == nil {
				s.repos.unanswered.Store(c)
				return err
			}
			return errors.Join(err, s.repos.CatchUp(ctx))
		})
	})
}

// NextManifest stores the document that takes a set of one of this centre's repositories to another, and returns its summary.
func (k *Repositories) NextManifest(id string, set manifest.Set, added []manifest.File, released []string) (*registrypb.Manifest, error) {
	t, err := k.next(&Repository{ID: id, set: set}, "", added, released)
	if err != nil {
		return nil, err
	}
	return t.Manifest, nil
}

// isListed reports whether a document is a manifest of a repository or in its set. One that a revert has cut off is neither.
func (k *Repositories) isListed(ctx context.Context, id string, d digest.Digest) bool {
	if _, err := k.ledger.State().ManifestByDigest(d.Bytes()); !errors.Is(err, registry.ErrNotFound) {
		return true
	}
	set, gap, err := k.RegisteredSet(ctx, id)
	_, ok := set.File(filestore.DocumentName(d))
	return ok || gap != nil || err != nil
}
