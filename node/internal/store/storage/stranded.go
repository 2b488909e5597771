package storage

import (
	"context"
	"encoding/hex"
	"errors"
	"slices"

	"dengbei/chunkstore"
	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/repository"
	"dengbei/chunkstore/restore"
	"dengbei/node/internal/store/snapshotpath"
	"dengbei/node/internal/store/storedbag"
	"dengbei/node/internal/store/volumes"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/replication/manifest"
)

// An order replaces each snapshot from which it takes something. If the replacement is lost, or one of its new directories, the records that
// stayed are in the earlier snapshot alone. That one also leads to what was destroyed, so they get a new snapshot, as when a unit submits
// them again.

// stranded is a submission whose kept records only a replaced snapshot gives back.
type stranded struct {
	id       []byte
	lost     string // the snapshot that the registry names
	from     *repository.Snapshot
	paths    []string      // of the kept records' bags and item lists
	root     treeEdit      // takes from to the new snapshot
	snapshot digest.Digest // the new one
}

// findStranded reads the replaced snapshots that are among files. all shows every pack that is here, and is nil if there is no such snapshot.
func (k *Repositories) findStranded(ctx context.Context, id string, files volumes.Files, set manifest.Set) (
	found []*stranded, all *repository.Repository, _ error) {
	replaced, err := k.replacedSnapshots(ctx, id, files, set)
	if err != nil || len(replaced) == 0 {
		return nil, nil, err
	}
	if all, err = k.openThrough(ctx, id, files, repository.Options{ReadHeaders: true}); err != nil {
		return nil, nil, err
	}

	for _, snapshot := range replaced {
		from, submissions, err := submissionsIn(ctx, all, snapshot)
		if isUnreached(ctx, err) {
			return nil, nil, err
		}
		for _, submission := range submissions {
			if slices.ContainsFunc(found, func(x *stranded) bool { return slices.Equal(x.id, submission) }) {
				continue
			}
			x, err := k.strandedIn(ctx, id, all, from, submission)
			if err != nil {
				return nil, nil, err
			}
			if x != nil {
				found = append(found, x)
			}
		}
	}
	return found, all, nil
}

// isUnreached reports whether an error says nothing about what was read.
func isUnreached(ctx context.Context, err error) bool {
	return err != nil && (ctx.Err() != nil || chunkstore.Unreached(err))
}

// replacedSnapshots includes those in the set only while a lost order is not repeated. That can take days, and the records that stay
// are needed meanwhile.
func (k *Repositories) replacedSnapshots(ctx context.Context, id string, files volumes.Files, set manifest.Set) (replaced []digest.Digest, _ error) {
	orders, errOrders := k.ledger.State().Releases(id)
	here, err := listSizes(ctx, files, chunkstore.Snapshot)
	awaitsRepeat := slices.ContainsFunc(orders, k.AwaitsRepeat)
	for _, x := range orders {
		for _, moved := range x.GetMoved() {
			name, _ := chunkstore.ParseName("snapshots/" + moved.GetFrom()) // the registry has checked its form
			if _, ok := here[name]; ok && (awaitsRepeat || !inSet(set)(name)) {
				replaced = append(replaced, name.ID)
			}
		}
	}
	return replaced, errors.Join(errOrders, err)
}

func submissionsIn(ctx context.Context, repo *repository.Repository, snapshot digest.Digest) (_ *repository.Snapshot, ids [][]byte, _ error) {
	sn, err := repo.LoadSnapshot(ctx, snapshot)
	if err != nil {
		return nil, nil, err
	}
	dir, err := repo.FindNode(ctx, sn.Tree, string(snapshotpath.Bags))
	if err != nil || dir == nil || dir.Subtree == nil {
		return nil, nil, err
	}
	tree, err := repo.LoadTree(ctx, *dir.Subtree)
	if err != nil {
		return nil, nil, err
	}

	for _, n := range tree.Nodes {
		if id, err := hex.DecodeString(n.Name); err == nil {
			ids = append(ids, id)
		}
	}
	return sn, ids, nil
}

// strandedIn returns nil unless a submission's own snapshot does not lead to its bags, and from has each as it was certified.
func (k *Repositories) strandedIn(ctx context.Context, id string, all *repository.Repository, from *repository.Snapshot, submission []byte) (*stranded, error) {
	records, err := k.ledger.State().RecordsBySubmission(k.cfg.Centre, submission)
	if errors.Is(err, registry.ErrNotFound) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	x := &stranded{id: submission, lost: records[0].GetSnapshot(), from: from}
	present, err := digest.Parse(x.lost)
	if err != nil || records[0].GetRepository() != id {
		return nil, err
	}

	// The records of a submission move together.
	records = slices.DeleteFunc(records, func(rec *registrypb.Record) bool {
		return rec.GetDestroyedAtMillis() != 0 || rec.GetPurgedAtMillis() != 0
	})

	unreachable := false
	for _, rec := range records {
		_, err := restore.Find(ctx, all, present, rec.GetContent().GetPath())
		if err == nil && len(registry.DestroyedItems(rec)) > 0 { // the order has also written into its bag
			err = k.checkBag(ctx, all, present, snapshotpath.BagOf(rec), rec)
		}
		if isUnreached(ctx, err) {
			return nil, err
		}
		unreachable = unreachable || err != nil
	}
	if !unreachable {
		return nil, nil
	}

	for _, rec := range records {
		if err := k.takeRecord(ctx, all, x, rec); isUnreached(ctx, err) {
			return nil, err
		} else if err != nil {
			k.log.Warn("a replaced snapshot does not give a record back", "number", rec.GetNumber(), "err", err)
			return nil, nil
		}
	}
	return x, nil
}

// takeRecord adds what is kept of a record to the new snapshot of its submission.
func (k *Repositories) takeRecord(ctx context.Context, all *repository.Repository, x *stranded, rec *registrypb.Record) error {
	bag := snapshotpath.BagOf(rec)
	if err := k.checkBag(ctx, all, x.from.ID, bag, rec); err != nil {
		return err
	}
	x.keep(bag)

	if len(registry.DestroyedItems(rec)) > 0 {
		return k.cutAgain(ctx, all, x, rec)
	}
	if _, err := restore.Find(ctx, all, x.from.ID, snapshotpath.ItemListOf(rec)); err == nil { // else it is made from the bag
		x.keep(snapshotpath.ItemListOf(rec))
	}
	return nil
}

func (x *stranded) keep(path string) {
	x.paths = append(x.paths, path)
	x.root.at(path).keep = true
}

func (k *Repositories) checkBag(ctx context.Context, repo *repository.Repository, snapshot digest.Digest, bag string, rec *registrypb.Record) error {
	hidden, err := k.keys.OpenRecord(rec)
	if err != nil {
		return err
	}
	want, err := hidden.BagDigests()
	if err != nil {
		return err
	}
	_, _, err = storedbag.BagCheck{Repo: repo}.Run(ctx, snapshot, bag, want)
	return err
}

// saveSnapshots gives each submission a snapshot of its paths. It copies no payload.
func saveSnapshots(ctx context.Context, all *repository.Repository, submissions []*stranded) (err error) {
	session := all.NewSession()
	defer func() { err = errors.Join(err, session.Close()) }()
	session.Distrust() // the index lists the blobs of lost and released packs too

	for _, x := range submissions {
		root, err := treeEditor{all, session, x.from.Time}.save(ctx, &x.from.Tree, &x.root, false)
		if err != nil {
			return err
		}

		sn := *x.from
		sn.Tree, sn.Paths, sn.Parent, sn.Original = *root, x.paths, nil, nil // it has at least one bag
		name, err := session.SaveSnapshot(ctx, &sn)
		if err != nil {
			return err
		}
		x.snapshot = name.ID
	}
	return nil
}

// relocate registers a submission's new snapshot, with the files that the repository has gained.
func (w *Rewriter) relocate(ctx context.Context, x *stranded) error {
	k := w.service.repos
	added, _, err := k.added(ctx, w.own, x.snapshot)
	if err != nil {
		return err
	}
	t, err := k.next(w.own, x.snapshot.Hex(), added, nil)
	if err != nil {
		return err
	}

	c := &registrypb.Command{Kind: &registrypb.Command_RelocateSubmission{RelocateSubmission: &registrypb.RelocateSubmission{
		Submission: x.id, Authority: k.cfg.Centre, LostSnapshot: x.lost, Manifest: t.Manifest,
	}}}
	outcome, err := k.ledger.ProposeOne(ctx, c)
	if outcome == nil {
		k.unanswered.Store(c)
	}
	if err == nil {
		w.own.set = t.next
	}
	return err
}
