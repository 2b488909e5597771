package recovery

import (
	"context"
	"errors"
	"math"
	"slices"
	"strings"

	"dengbei/node/internal/holdings/scheduling"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/replication/manifest"
)

// smallPackBytes is the size up to which a pack comes with the indexes: reading an item list from it would cost more in round trips.
const smallPackBytes = 256 << 10

// fetchAll brings repositories back. The indexes of all come first. While the packs follow, the item index reads the item lists from the
// holders, and so does whoever asks for an item.
func (r *Session) fetchAll(ctx context.Context, repos []*registrypb.Repository) (err error) {
	s := r.service
	if err := byUrgency(s.ledger.State(), repos); err != nil {
		return err
	}

	for _, repo := range repos {
		if err := r.fetchIndexes(ctx, repo); err != nil && !errors.Is(err, rpc.ErrAway) {
			return err
		}
	}
	s.repos.IndexesBack.Store(true)
	defer func() { s.repos.IndexesBack.Store(errors.Is(err, rpc.ErrAway)) }() // items are indexed while the job waits for a holder

	var away []error
	for _, repo := range repos {
		err := r.Files(ctx, repo)
		if err != nil && !errors.Is(err, rpc.ErrAway) {
			return err
		}
		away = append(away, err)
	}
	return errors.Join(away...)
}

// fetchIndexes fetches what is needed to open a repository and to find a record in it. [Session.Files] decides what is lost.
func (r *Session) fetchIndexes(ctx context.Context, repo *registrypb.Repository) error {
	s, id := r.service, repo.GetId()
	if coming, err := s.isComingBack(id); !coming || r.NoKey[id] != "" {
		return err
	}
	store, err := s.storeWithKeys(ctx, repo)
	if err != nil {
		return err
	}

	chain, err := s.ledger.State().ManifestChain(id, math.MaxUint64)
	if err != nil {
		return err
	}
	docs, err := r.manifests(ctx, repo, chain)
	if err != nil || len(docs) == 0 {
		return err
	}
	set, err := s.expected(id, docs)
	if err != nil {
		return err
	}

	files := slices.DeleteFunc(slices.Collect(set.Files()), func(f manifest.File) bool {
		_, isDocument := filestore.DocumentDigest(f.Name)
		return isDocument || strings.HasPrefix(f.Name, "data/") && f.SizeBytes > smallPackBytes
	})
	_, err = r.gather(ctx, store, repo, files, priorities(chain, docs))
	return err
}

// byUrgency puts those repositories first that hold the most urgent records.
func byUrgency(state *registry.State, repos []*registrypb.Repository) error {
	priority := map[string]int{}
	for _, repo := range repos {
		manifests, err := state.Manifests(repo.GetId(), 0, 0)
		if err != nil {
			return err
		}
		priority[repo.GetId()] = scheduling.MostUrgent(manifests).Priority()
	}
	slices.SortStableFunc(repos, func(a, b *registrypb.Repository) int { return priority[a.GetId()] - priority[b.GetId()] })
	return nil
}
