package storage

import (
	"context"
	"errors"
	"io/fs"
	"math"
	"slices"

	"dengbei/chunkstore"
	"dengbei/chunkstore/removal"
	"dengbei/node/internal/store/filestore"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/replication/manifest"
)

// Destroyed content can be in a repository's set after its order: in files that were lost at the time, and in packs into which another
// plan had copied it while a release up to 0.5 waited with the order. A late order takes it out there.

// Suspicion says why a repository may still have destroyed content.
type Suspicion struct {
	Orders   []*registrypb.Release // that may have missed some; this centre has obeyed them
	Sequence uint64                // of the last manifest that may have changed what a search finds

	files map[string]bool // in which blobs that nothing needs count as that content
}

// Suspicion returns nil for a repository of this centre in which no finished disposal or purge can have missed anything.
func (k *Repositories) Suspicion(ctx context.Context, id string) (*Suspicion, error) {
	losses, errLosses := k.ledger.State().LossHistory(id)
	orders, err := k.Destructions(id)
	if len(losses) > 0 {
		orders, err = k.destructionsReaching(id)
	}
	if err := errors.Join(errLosses, err); err != nil || len(orders) == 0 {
		return nil, err
	}
	rewrites, err := k.ledger.State().ManifestChain(id, math.MaxUint64)
	if err != nil {
		return nil, err
	}
	rewrites = slices.DeleteFunc(rewrites, func(m *registrypb.Manifest) bool { return m.GetSnapshot() != "" || len(m.GetDisposal()) > 0 })

	s := &Suspicion{}
	var copied []*registrypb.Manifest
	for i, x := range orders {
		var meanwhile []*registrypb.Manifest
		if !slices.ContainsFunc(orders[i:], func(y *registrypb.Release) bool { return y.GetRepository() == id && y.GetTerms().GetLate() }) {
			meanwhile = whileWaiting(id, x, rewrites)
		}
		besideLoss := slices.ContainsFunc(losses, func(f *registrypb.LostFile) bool { return missed(id, x, f) })
		if len(meanwhile) == 0 && !besideLoss {
			continue
		}
		if own, err := k.isOwnDestruction(id, x); err != nil {
			return nil, err
		} else if !own {
			continue
		}

		s.Orders, copied = append(s.Orders, x), append(copied, meanwhile...)
		if besideLoss && len(rewrites) > 0 { // files come back with such a manifest
			s.Sequence = rewrites[len(rewrites)-1].GetSequence()
		}
	}
	if len(s.Orders) == 0 {
		return nil, nil
	}

	if s.files, err = k.missedBy(id, s.Orders, losses); err != nil {
		return nil, err
	}
	return s, k.addCopies(ctx, s, copied)
}

// whileWaiting returns the rewrites that were registered between the plan of an order and the order.
func whileWaiting(id string, x *registrypb.Release, rewrites []*registrypb.Manifest) (between []*registrypb.Manifest) {
	if x.GetRepository() != id || x.GetRewritten() == 0 {
		return nil
	}
	for _, m := range rewrites {
		if m.GetSequence() > x.GetRewritten() && m.GetSequence() < x.GetManifestSequence() {
			between = append(between, m)
		}
	}
	return between
}

// isOwnDestruction reports whether the content of an order may be taken out of a repository: its owner has obeyed it, and no thief has
// given it. A path in a snapshot names one record only among those of one first owner.
func (k *Repositories) isOwnDestruction(id string, x *registrypb.Release) (bool, error) {
	if registry.FirstOwner(x.GetRepository()) != registry.FirstOwner(id) || k.IsOrderLost(x) {
		return false, nil
	}
	foreign, errForeign := k.isForeign(x)
	obeyed, err := deletedBy(k.ledger.State(), x, x.GetAuthority())
	return obeyed && !foreign, errors.Join(errForeign, err)
}

func (k *Repositories) addCopies(ctx context.Context, s *Suspicion, rewrites []*registrypb.Manifest) error {
	for _, m := range rewrites {
		text, err := k.Document(ctx, m.GetRepository(), m.GetDigest())
		if err != nil {
			return err
		}
		doc, err := manifest.Parse(text)
		if err != nil {
			return err
		}

		for _, f := range doc.Added {
			s.files[f.Name] = true
		}
		s.Sequence = max(s.Sequence, m.GetSequence())
	}
	return nil
}

// HasLatePack reports whether a withheld pack lies sound on this centre's disk. Package loss keeps it only while a record may need it,
// so no rewrite should touch it.
func (s *Service) HasLatePack(ctx context.Context, id string) (bool, error) {
	withheld, err := s.repos.Withheld(id)
	if err != nil || len(withheld) == 0 {
		return false, err
	}
	store, err := s.holdings.Store(id, false)
	if err != nil {
		return false, err
	}

	for text := range withheld {
		name, err := chunkstore.ParseName(text)
		if err != nil || name.Kind != chunkstore.Pack {
			continue
		}
		if err := store.Files.Verify(ctx, name); !errors.Is(err, fs.ErrNotExist) && !filestore.IsDamaged(err) {
			return true, err
		}
	}
	return false, nil
}

// HasRemains reports whether ordering a removal again would take something away that a suspicion is about. It writes nothing.
func (w *Rewriter) HasRemains(ctx context.Context, r Removal, suspicion *Suspicion) (found bool, err error) {
	s, done, err := w.store(ctx)
	if err != nil {
		return false, err
	}
	defer func() { err = errors.Join(err, done()) }()

	return removal.Remains(ctx, s, r.Paths, func(pack chunkstore.Name) bool { return suspicion.files[pack.String()] })
}

// IsGone reports whether it is proven that the repository has nothing left of a removal. It writes nothing.
func (w *Rewriter) IsGone(ctx context.Context, r Removal) (gone bool, err error) {
	lost, err := w.service.ledger.State().LostFiles(w.own.ID)
	if err != nil {
		return false, err
	}
	for name := range lost {
		if _, isDocument := filestore.DocumentDigest(name); isDocument && !w.Has(name) { // a manifest, whose packs may be in no set
			return false, nil
		}
	}

	s, done, err := w.store(ctx)
	if err != nil {
		return false, err
	}
	defer func() { err = errors.Join(err, done()) }()

	return removal.Gone(ctx, s, r.Paths)
}
