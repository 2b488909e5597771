package storage

import (
	"context"
	"errors"
	"slices"

	"dengbei/chunkstore"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/rpc"
	"dengbei/registry/registrypb"
	"dengbei/replication/manifest"
)

// Files that this centre has deleted by an order come back with an old disk. It obeys that order again, with the same safeguards, and
// signs nothing: its confirmation then holds again. Files that no such order names stay.

// confirmedOrders returns the orders about a repository that this centre has confirmed, oldest first.
func (k *Repositories) confirmedOrders(id string) (confirmed []*registrypb.Release, _ error) {
	all, errAll := k.ledger.State().Releases(id)
	open, err := k.openOrders(id)
	if err := errors.Join(errAll, err); err != nil {
		return nil, err
	}

	for _, x := range slices.DeleteFunc(all, k.IsOrderLost) {
		done, err := deletedBy(k.ledger.State(), x, k.cfg.Centre)
		if done && k.owns(id) && len(open) > 0 && x.GetManifestSequence() >= open[0].GetManifestSequence() {
			var foreign bool // a thief can also sign the confirmation; a settled order was obeyed or undone here
			foreign, err = k.isForeign(x)
			done = !foreign
		}
		if err != nil {
			return nil, err
		}
		if done {
			confirmed = append(confirmed, x)
		}
	}
	return confirmed, nil
}

// withReturnedFiles returns those orders of which a released file is here, outside set.
func (k *Repositories) withReturnedFiles(ctx context.Context, store *filestore.Store, orders []*registrypb.Release, set manifest.Set) (
	returned []*registrypb.Release, _ error) {
	if len(orders) == 0 {
		return nil, nil
	}
	sizes, err := listSizes(ctx, store.Files, chunkstore.Pack, chunkstore.Index, chunkstore.Snapshot)
	aside, errAside := store.Files.Damaged()
	if err := errors.Join(err, errAside); err != nil {
		return nil, err
	}
	for _, e := range aside {
		sizes[e.Name] = e.SizeBytes
	}
	unlisted := map[string]bool{}
	for name := range sizes {
		if !inSet(set)(name) {
			unlisted[name.String()] = true
		}
	}

	for _, x := range orders {
		if len(unlisted) == 0 && !isPurge(x) { // only a purge releases a document
			continue
		}
		doc, errDoc := k.Order(ctx, x)
		if errors.Is(errDoc, rpc.ErrLost) { // a loss has skipped it, so no copy had to keep it
			continue
		}
		spared, err := k.sparedBy(x)
		if err := errors.Join(errDoc, err); err != nil {
			return nil, err
		}

		isHere := func(name string) bool {
			if _, isDocument := filestore.DocumentDigest(name); !isDocument {
				return unlisted[name] && !spared[name]
			}
			_, needed := set.File(name)
			_, here, err := store.Size(ctx, name)
			return !needed && (here || err != nil)
		}
		if slices.ContainsFunc(doc.Released, isHere) {
			returned = append(returned, x)
		}
	}
	return returned, nil
}

// deleteAgain deletes the returned files of one copy, and reports whether none is left.
func (s *Service) deleteAgain(ctx context.Context, c localCopy) (cleared bool, _ error) {
	id := c.GetId()
	orders, err := s.repos.confirmedOrders(id)
	if err != nil || len(orders) == 0 {
		return err == nil, err
	}
	store, err := s.holdings.Store(id, false)
	if errors.Is(err, chunkstore.ErrNotRepository) {
		return true, nil
	} else if err != nil {
		return false, err
	}

	// A later backup may have registered a file again.
	sequence, err := s.promised(c)
	set, gap, errSet := s.repos.SetAt(ctx, id, max(sequence, orders[len(orders)-1].GetManifestSequence()))
	if err := errors.Join(err, gap, errSet); err != nil {
		return false, err
	}
	if orders, err = s.repos.withReturnedFiles(ctx, store, orders, set); err != nil || len(orders) == 0 {
		return err == nil, err
	}

	if c.role == copyOwn {
		err = s.deleteOwnAgain(ctx, id, orders)
		return err == nil, err
	}
	cleared = true
	for _, x := range orders {
		done, err := s.deleteHeldAgain(ctx, store, x, set)
		if err != nil {
			s.repairUnsound(err)
			return false, err
		}
		cleared = cleared && done
	}
	return cleared, nil
}

func (s *Service) deleteOwnAgain(ctx context.Context, id string, orders []*registrypb.Release) error {
	if len(s.repos.lostFiles(id)) > 0 { // the returned packs may have what is lost
		for _, x := range orders {
			if err := s.ledger.State().VerifyOrder(x); err != nil {
				return err
			}
		}
		if _, err := s.Salvage(ctx, id); err != nil {
			return err
		}
	}
	return s.RewriteToDelete(ctx, id, func(w *Rewriter) error { return s.repos.dropReturned(ctx, w.own) })
}

// dropReturned is for the writer of a repository, before it lists the disk: it would register returned files as its own leftovers.
func (k *Repositories) dropReturned(ctx context.Context, own *Repository) error {
	orders, err := k.confirmedOrders(own.ID)
	if err != nil {
		return err
	}
	store := &filestore.Store{ID: own.ID, Files: own.Files, Docs: k.docs}
	if orders, err = k.withReturnedFiles(ctx, store, orders, own.set); err != nil || len(orders) == 0 {
		return err
	}

	for _, x := range orders {
		if err := k.obeyAgain(ctx, store, x, own.set, own.Repo.Reload); err != nil {
			return err
		}
	}
	return own.Repo.Reload(ctx)
}

func (s *Service) deleteHeldAgain(ctx context.Context, store *filestore.Store, x *registrypb.Release, set manifest.Set) (done bool, _ error) {
	guard, errGuard := s.guardOf(x)
	receipt, errReceipt := s.holdings.Receipt(store.ID)
	later, err := s.ledger.State().ReleasesAfter(store.ID, x.GetManifestSequence())
	if err := errors.Join(errGuard, errReceipt, err); err != nil {
		return false, err
	}

	if may, err := s.mayDelete(guard, x, later); err != nil || !may {
		return false, err
	}
	if _, err := s.checkHeldOrder(ctx, store, guard, x, set, receipt); err != nil {
		return false, err
	}
	return true, s.repos.obeyAgain(ctx, store, x, set, nil)
}

func (k *Repositories) obeyAgain(ctx context.Context, store *filestore.Store, x *registrypb.Release, set manifest.Set, settle func(context.Context) error) error {
	_, err := k.obey(ctx, store.Files, x, set, settle)
	if err == nil {
		k.log.Warn("files of a confirmed order were back, and are deleted again", "repository", store.ID, "seq", x.GetManifestSequence())
	}
	return err
}
