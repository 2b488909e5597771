package recovery

import (
	"context"
	"errors"
	"maps"
	"os"
	"slices"
	"strings"

	"dengbei/chunkstore"
	"dengbei/node/internal/store/volumes"
	"dengbei/node/message"
	"dengbei/node/nodepb"
	"dengbei/registry/registrypb"
	"dengbei/replication"
	"dengbei/replication/manifest"
)

// fetchReplaced asks for the files that orders have released, if a registered pack is missing: a holder that has not deleted them yet
// may have its blobs there.
func (r *Session) fetchReplaced(ctx context.Context, store replication.Store, repo *registrypb.Repository, docs []manifest.Document,
	set manifest.Set, missing []manifest.File) error {
	id := repo.GetId()
	declared, err := r.service.ledger.State().LostFiles(id)
	lacks := slices.ContainsFunc(missing, func(f manifest.File) bool { return strings.HasPrefix(f.Name, "data/") })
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

// replacedFiles lets carriers bring released files into repositories that are back, and have lost something.
type replacedFiles struct {
	*Service
	released map[string]map[chunkstore.Name]bool // by repository; nil for one that is whole
	brought  []string                            // repositories
}

// wants reports whether a repository with this set takes a file.
func (o *replacedFiles) wants(ctx context.Context, x *nodepb.BroughtFile, set manifest.Set) (bool, error) {
	if _, registered := set.File(x.GetName()); registered {
		return true, nil
	}
	id := x.GetRepository()
	if _, known := o.released[id]; !known {
		if err := o.load(ctx, id, set); err != nil {
			return false, err
		}
	}

	name, err := chunkstore.ParseName(x.GetName())
	if err != nil || !o.released[id][name] || name.Kind == chunkstore.Index {
		return false, nil
	}
	if !slices.Contains(o.brought, id) {
		o.brought = append(o.brought, id)
	}
	return true, nil
}

func (o *replacedFiles) load(ctx context.Context, id string, set manifest.Set) error {
	o.released[id] = nil
	closed, err := o.repos.Closed(id)
	if err != nil || closed == "" {
		return err
	}
	o.released[id], err = o.repos.DeletedNames(ctx, id, set)
	return err
}

// finish takes what is needed out of the files that were brought, and deletes them.
func (o *replacedFiles) finish(ctx context.Context) (err error) {
	for _, id := range o.brought {
		err = errors.Join(err, o.salvage(ctx, id))
	}
	return err
}
