package recovery

import (
	"context"
	"maps"
	"os"
	"slices"
	"strings"

	"dengbei/chunkstore"
	"dengbei/node/internal/store/volumes"
	"dengbei/node/status/message"
	"dengbei/registry/registrypb"
	"dengbei/replication"
	"dengbei/replication/manifest"
)

// fetchReplaced asks for the files that orders have released, if a registered pack or snapshot is missing: a holder that has not
// deleted them yet may have its content there.
func (r *Session) fetchReplaced(ctx context.Context, store replication.Store, repo *registrypb.Repository, docs []manifest.Document,
	set manifest.Set, missing []manifest.File) error {
	id := repo.GetId()
	declared, err := r.service.ledger.State().LostFiles(id)
	lacks := slices.ContainsFunc(missing, func(f manifest.File) bool {
		return strings.HasPrefix(f.Name, "data/") || strings.HasPrefix(f.Name, "snapshots/")
	})
	if err != nil || !lacks && len(declared) == 0 {
		return err
	}
	if _, err := os.Stat(r.service.repos.RecoveringMark(id)); err != nil && r.LostFrom[id] > 0 {
		return nil // nothing would remove them again
	}
	deleted, err := r.service.repos.DeletedNames(ctx, id, set)
	if err != nil || len(deleted) == 0 {
		return err
	}
	if r.lacksPacks[id] = true; !lacks {
		return nil // nobody is waited for because of a loss that is registered
	}

	old := map[string]manifest.File{}
	for _, doc := range docs {
		for _, f := range doc.Added {
			if name, err := chunkstore.ParseName(f.Name); err == nil && deleted[name] && name.Kind != chunkstore.Index {
				old[f.Name] = f
			}
		}
	}
	_, err = r.gather(ctx, store, repo, slices.Collect(maps.Values(old)), nil)
	return err
}

// dropUnregistered removes what was brought and no manifest names, once the registered snapshots have what they need of it: it may be of
// records that were destroyed since, and the next backup would take it for its own. Behind a lost manifest it may also be all that is
// left of a record, so only released files go then. While a repository comes back nothing else writes into it.
func (r *Session) dropUnregistered(ctx context.Context, id string, files volumes.Files) error {
	repos := r.service.repos
	set, gap, err := repos.RegisteredSet(ctx, id)
	if err != nil {
		return err
	}
	goes := func(name chunkstore.Name) bool { _, registered := set.File(name.String()); return !registered }

	if gap != nil || r.LostFrom[id] > 0 {
		deleted, err := repos.DeletedNames(ctx, id, set)
		if err != nil {
			return err
		}
		goes = func(name chunkstore.Name) bool { return deleted[name] }
	}
	if err := repos.DropReplaced(ctx, id, files, set, goes); err != nil {
		return message.New("about.repository", "repository", id).Wrap(err)
	}
	return nil
}

// salvageSkipped is [Service.salvage] for a repository whose loss has skipped an order that replaced snapshots. Nothing can be registered
// in it before that loss.
func (r *Session) salvageSkipped(ctx context.Context, id string) error {
	if r.LostFrom[id] == 0 {
		return nil
	}
	orders, err := r.service.ledger.State().ReleasesAfter(id, r.LostFrom[id]-1)
	if err != nil || !slices.ContainsFunc(orders, func(x *registrypb.Release) bool { return len(x.GetMoved()) > 0 }) {
		return err
	}
	return r.service.salvage(ctx, id)
}

// salvage registers what released files have given to a repository, and has its lost records traced again: that happens to each
// about which this centre's notes and the registry disagree.
func (s *Service) salvage(ctx context.Context, id string) error {
	if salvaged, err := s.storage.Salvage(ctx, id); err != nil || !salvaged {
		return err
	}
	lost, err := s.ledger.State().LostRecords(s.cfg.Centre)
	for _, rec := range lost {
		if rec.GetRepository() == id {
			s.losses.Mark(rec, false)
		}
	}
	return err
}
