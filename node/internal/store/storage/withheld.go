package storage

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"slices"
	"strings"

	"dengbei/chunkstore"
	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/removal"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/internal/store/volumes"
	"dengbei/registry/registrypb"
	"dengbei/replication/manifest"
)

// No order can take content out of a file that is lost. If such a file turns up after a disposal or purge, it is withheld: it is never
// registered as found, so no holder or carrier gets it. What the kept records need is copied out of it, as from a released pack.

// Withheld returns the names of the lost files of a repository that may have content which was destroyed since their loss. Those of a
// lost manifest are known once its document is here again; the set may have some of them all the same.
func (k *Repositories) Withheld(id string) (map[string]bool, error) {
	history, err := k.ledger.State().LossHistory(id)
	history = slices.DeleteFunc(history, func(f *registrypb.LostFile) bool { return f.GetFoundSequence() != 0 })
	if err != nil || len(history) == 0 {
		return nil, err
	}
	orders, err := k.destructionsReaching(id)
	if err != nil {
		return nil, err
	}
	return k.missedBy(id, orders, history)
}

// missed reports whether a file of a repository was lost when an order was given. The registry does not date a loss, so every order about
// another repository counts.
func missed(id string, x *registrypb.Release, f *registrypb.LostFile) bool {
	foundBefore := f.GetFoundSequence() != 0 && f.GetFoundSequence() < x.GetManifestSequence()
	return x.GetRepository() != id || x.GetManifestSequence() > f.GetSequence() && !foundBefore
}

// missedBy returns the names of the packs and index files that some orders could not reach because of some losses.
func (k *Repositories) missedBy(id string, orders []*registrypb.Release, losses []*registrypb.LostFile) (map[string]bool, error) {
	names := map[string]bool{}
	for _, f := range losses {
		if !slices.ContainsFunc(orders, func(x *registrypb.Release) bool { return missed(id, x, f) }) {
			continue
		}
		if isPack(f.GetName()) || strings.HasPrefix(f.GetName(), "index/") { // which may name packs that the order has deleted
			names[f.GetName()] = true
		}

		added, err := k.AddedByLost(id, f.GetName())
		if err != nil {
			return nil, err
		}
		for _, file := range added { // its index files would name packs that the set never gets
			if name, err := chunkstore.ParseName(file.Name); err == nil && (name.Kind == chunkstore.Pack || name.Kind == chunkstore.Index) {
				names[file.Name] = true
			}
		}
	}
	return names, nil
}

// destructionsReaching returns the disposals and purges of content that may have lain in a repository. One that finds nothing there
// issues no order about it.
func (k *Repositories) destructionsReaching(id string) (orders []*registrypb.Release, _ error) {
	all, err := k.ledger.State().Repositories(k.cfg.Centre)
	if err != nil {
		return nil, err
	}

	for _, r := range all {
		destructions, err := k.Destructions(r.GetId())
		if err != nil {
			return nil, err
		}
		for _, x := range destructions {
			if ids, err := k.repositoriesWith(x); err != nil {
				return nil, err
			} else if slices.Contains(ids, id) {
				orders = append(orders, x)
			}
		}
	}
	return orders, nil
}

// AddedByLost returns the files that a lost file adds, if it is a manifest and has turned up.
func (k *Repositories) AddedByLost(id, name string) ([]manifest.File, error) {
	d, ok := filestore.DocumentDigest(name)
	if !ok {
		return nil, nil
	}
	text, err := k.docs.Get(id, d)
	if errors.Is(err, fs.ErrNotExist) || filestore.IsDamaged(err) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}

	doc, _ := manifest.Parse(text) // a report adds nothing
	return doc.Added, nil
}

// PurgedReports returns the names of the inspection reports that this centre's purges have deleted. A lost manifest may still add one.
func (k *Repositories) PurgedReports() (map[string]bool, error) {
	state := k.ledger.State()
	purges, err := state.Purges()
	if err != nil {
		return nil, err
	}

	names := map[string]bool{}
	for _, p := range purges {
		rec, err := state.RecordBySeq(p.GetBlock().GetSeq())
		if err != nil {
			return nil, err
		}
		if report, err := digest.FromBytes(digest.SHA256, rec.GetContent().GetSealedReport()); err == nil && rec.GetPurgedAtMillis() != 0 {
			names[filestore.DocumentName(report)] = true
		}
	}
	return names, nil
}

// dropWithheld salvages and deletes the withheld files that are here and outside the set. A writer would register them as its leftovers.
func (w *Rewriter) dropWithheld(ctx context.Context) error {
	k, own := w.service.repos, w.own
	withheld, err := k.Withheld(own.ID)
	if err != nil || len(withheld) == 0 {
		return err
	}
	sizes, err := listSizes(ctx, own.Files, chunkstore.Pack, chunkstore.Index)
	unlisted := func(name chunkstore.Name) bool { return withheld[name.String()] && !inSet(own.set)(name) }
	if err != nil || !slices.ContainsFunc(slices.Collect(maps.Keys(sizes)), unlisted) {
		return err
	}

	deleted, err := k.DeletedNames(ctx, own.ID, own.set) // a released snapshot would lead to what was destroyed
	if err != nil {
		return err
	}
	goes := func(name chunkstore.Name) bool { return unlisted(name) || deleted[name] }

	// The snapshot of a lost manifest is not in the set yet, so the set may lack nothing.
	_, err = k.SalvageOthers(ctx, own.ID, own.Files, own.set, func(name chunkstore.Name) bool { return !goes(name) })
	if err == nil {
		err = k.DropReplaced(ctx, own.ID, own.Files, own.set, goes)
	}
	return errors.Join(err, own.Repo.Reload(context.WithoutCancel(ctx)))
}

// SalvageOthers copies what the snapshots that stay need out of all files that do not, and returns the new files. It brings nothing of a
// destroyed record back, and neither registers nor deletes anything. The caller keeps the repository's writers away.
func (k *Repositories) SalvageOthers(ctx context.Context, id string, files volumes.Files, set manifest.Set, stays func(chunkstore.Name) bool) (
	_ []chunkstore.Name, err error) {
	s, done, err := k.removalStore(ctx, id, files, set)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, done()) }()

	s.Stays = stays
	return removal.Salvage(ctx, s)
}
