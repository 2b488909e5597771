package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/repository"
	"dengbei/node/identity"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/store/fetch"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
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

// noteMissing decides what it means that a fetch has not brought a file, and returns that as an error. Damage that it notes is then
// registered by package loss.
func (k *Repositories) noteMissing(ctx context.Context, id, name string, result fetch.Result) error {
	if k.DeclaredLost(id, name) { // whoever is silent was given up
		return fmt.Errorf("%s was declared lost: %w", name, rpc.ErrLost)
	}

	// The report of a record that was lost with its manifest is in no set, so nothing would ever end that damage.
	d, isDocument := filestore.DocumentDigest(name)
	if k.owns(id) && (!isDocument || k.isListed(ctx, id, d)) {
		k.NoteDamaged(id, name)
	}

	switch {
	case !result.NobodyHas():
		return fmt.Errorf("%s is damaged or missing here and could not be fetched: %s may have it: %w", name, strings.Join(result.Silent, ", "), rpc.ErrAway)
	case k.isComingBack(id):
		return fmt.Errorf("%s has not come back yet, and no centre has it; a carrier may: %w", name, rpc.ErrRecovering)
	case isDocument: // no backup builds on its content
		return fmt.Errorf("no centre has it: %w", rpc.ErrLost)
	}

	why := name + " is damaged or missing here, and no centre has a sound copy"
	known, err := k.Closed(id)
	if err == nil && known == "" {
		k.incidents.Raise(alarm.Damaged, message.New("repository.closed"), fmt.Errorf("%s: %s", id, why))
		err = k.Close(id, why)
	}
	return cmp.Or(err, fmt.Errorf("%s: %w", why, rpc.ErrLost))
}

func (k *Repositories) owns(id string) bool {
	return k.ledger.State().CentreOf(registry.FirstOwner(id)) == k.cfg.Centre
}

func (k *Repositories) isComingBack(id string) bool {
	_, err := os.Stat(k.RecoveringMark(id))
	return err == nil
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
	return k.openThrough(ctx, id, files, repository.Options{})
}

func (k *Repositories) openThrough(ctx context.Context, id string, files repository.Files, o repository.Options) (*repository.Repository, error) {
	password, err := identity.ReadPrivate(datadir.RepositoryPasswordPath(k.cfg, id))
	if err != nil {
		return nil, fmt.Errorf("password of repository %s: %w", id, err)
	}
	return repository.Open(ctx, files, strings.TrimSpace(string(password)), o)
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
