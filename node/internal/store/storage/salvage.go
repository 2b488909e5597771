package storage

import (
	"context"
	"errors"
	"slices"

	"dengbei/chunkstore"
	"dengbei/chunkstore/removal"
	"dengbei/node/internal/store/volumes"
	"dengbei/node/rpc"
	"dengbei/registry/registrypb"
	"dengbei/replication/manifest"
)

// A pack that an order has released may turn up again, on a carrier or at a holder that has not deleted it yet. It holds what was
// destroyed, and it may be the only copy of what was kept. So the blobs that registered snapshots need are copied out of it, and
// only then is it deleted again.

// DeletedNames returns the files that are not in set, and that the owner of a repository has deleted by an order. It leaves out those
// of an order whose document is lost.
func (k *Repositories) DeletedNames(ctx context.Context, id string, set manifest.Set) (map[chunkstore.Name]bool, error) {
	orders, err := k.ledger.State().Releases(id)
	if err != nil {
		return nil, err
	}
	names := map[chunkstore.Name]bool{}
	for _, x := range orders {
		if done, err := deletedBy(k.ledger.State(), x, x.GetAuthority()); err != nil {
			return nil, err
		} else if !done {
			continue
		}
		doc, err := k.Order(ctx, x)
		if err != nil && !errors.Is(err, rpc.ErrLost) && !errors.Is(err, rpc.ErrRecovering) {
			return nil, err
		}
		for _, text := range doc.Released {
			if name, err := chunkstore.ParseName(text); err == nil && !inSet(set)(name) {
				names[name] = true
			}
		}
	}
	return names, nil
}

// DropReplaced removes the packs, index files and snapshots for which goes is true from a repository of this centre that is coming back.
// What its snapshots need of them is salvaged first, into files that [Service.Salvage] registers. Released files stay for that call if
// it has to give records a new snapshot.
func (k *Repositories) DropReplaced(ctx context.Context, id string, files volumes.Files, set manifest.Set, goes func(chunkstore.Name) bool) (err error) {
	s, done, err := k.removalStore(ctx, id, files, set)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, done()) }()
	old, err := salvageReplaced(ctx, s, files, set, goes)
	if err != nil {
		return err
	}

	submissions, _, err := k.findStranded(ctx, id, files, set)
	if err != nil {
		return err
	}
	if len(submissions) > 0 {
		deleted, err := k.DeletedNames(ctx, id, set)
		if err != nil {
			return err
		}
		old = slices.DeleteFunc(old, func(name chunkstore.Name) bool { return deleted[name] && name.Kind != chunkstore.Index })
	}
	return eraseReplaced(ctx, files, old)
}

// salvageReplaced returns the files for which goes is true, once what the snapshots need of them is durable in new ones.
func salvageReplaced(ctx context.Context, s removal.Store, files volumes.Files, set manifest.Set, goes func(chunkstore.Name) bool) (old []chunkstore.Name, _ error) {
	sizes, err := listSizes(ctx, files, chunkstore.Pack, chunkstore.Index, chunkstore.Snapshot)
	if err != nil {
		return nil, err
	}
	for name := range sizes {
		if goes(name) {
			old = append(old, name)
		}
	}
	if len(old) == 0 {
		return nil, nil
	}

	lacks := len(s.Lost) > 0
	for f := range set.Files() {
		name, err := chunkstore.ParseName(f.Name)
		lacks = lacks || err == nil && (name.Kind == chunkstore.Pack || name.Kind == chunkstore.Snapshot) && sizes[name] != f.SizeBytes
	}
	if lacks {
		s.Stays = func(name chunkstore.Name) bool { return !goes(name) }
		_, err = removal.Salvage(ctx, s)
	}
	return old, err
}

func eraseReplaced(ctx context.Context, files volumes.Files, old []chunkstore.Name) error {
	for _, kind := range []chunkstore.Kind{chunkstore.Snapshot, chunkstore.Index, chunkstore.Pack} {
		for _, name := range old {
			if name.Kind != kind {
				continue
			}
			if err := volumes.IgnoreLock(files.Erase(ctx, name)); err != nil {
				return err
			}
		}
	}
	return nil
}

// salvageReleased is [salvageReplaced] for what was brought back into a repository that has lost files.
func (w *Rewriter) salvageReleased(ctx context.Context, s removal.Store) ([]chunkstore.Name, error) {
	deleted, err := w.service.repos.DeletedNames(ctx, w.own.ID, w.own.set)
	if err != nil {
		return nil, err
	}
	return salvageReplaced(ctx, s, w.own.Files, w.own.set, func(name chunkstore.Name) bool { return deleted[name] })
}

// dropReleased deletes the released files after [Rewriter.salvageReleased]. It can be repeated after a crash.
func (w *Rewriter) dropReleased(ctx context.Context, s removal.Store) error {
	old, err := w.salvageReleased(ctx, s)
	if err == nil {
		err = eraseReplaced(ctx, w.own.Files, old)
	}
	return errors.Join(err, w.own.Repo.Reload(context.WithoutCancel(ctx)))
}

// saveStranded writes new snapshots for the submissions that salvaging blobs does not bring back.
func (w *Rewriter) saveStranded(ctx context.Context, s removal.Store) ([]*stranded, error) {
	k := w.service.repos
	submissions, _, err := k.findStranded(ctx, w.own.ID, w.own.Files, w.own.set)
	if err != nil || len(submissions) == 0 {
		return nil, err
	}

	if _, err := w.salvageReleased(ctx, s); err != nil { // which may write a lost directory anew
		return nil, err
	}
	submissions, all, err := k.findStranded(ctx, w.own.ID, w.own.Files, w.own.set)
	if err != nil || len(submissions) == 0 {
		return nil, err
	}
	return submissions, saveSnapshots(ctx, all, submissions)
}

// Salvage copies what a repository of this centre has lost out of released files that were brought back, deletes these, and registers
// what was salvaged, so that the holders fetch it. After a crash, the released files have to be brought again.
func (s *Service) Salvage(ctx context.Context, id string) (salvaged bool, err error) {
	err = s.Rewrite(ctx, id, func(w *Rewriter) (err error) {
		store, done, err := w.store(ctx)
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, done()) }()
		submissions, err := w.saveStranded(ctx, store)
		if err != nil {
			return err
		}
		if err := w.dropReleased(ctx, store); err != nil {
			return err
		}

		for _, x := range submissions {
			if err := w.relocate(ctx, x); err != nil {
				return err
			}
			salvaged = true
		}
		added, _, err := s.repos.added(ctx, w.own)
		if err != nil || !slices.ContainsFunc(added, func(f manifest.File) bool { return isPack(f.Name) }) {
			return err
		}
		salvaged = true
		_, err = w.Add(ctx, Removal{Reason: registrypb.OrderReason_ORDER_REASON_UNUSED_FILES}, added)
		return err
	})
	if err == nil && salvaged {
		err = s.repos.CatchUp(ctx)
	}
	return salvaged, err
}

func isPack(text string) bool {
	name, err := chunkstore.ParseName(text)
	return err == nil && name.Kind == chunkstore.Pack
}
