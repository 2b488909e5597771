package storage

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"dengbei/chunkstore"
	"dengbei/node/assignment"
	"dengbei/node/internal/job"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
	"dengbei/replication/manifest"
	"dengbei/replication/placement"
)

// NotDestroyed returns an error matching [registry.ErrDestroyed] for a record whose content was destroyed.
func NotDestroyed(rec *registrypb.Record) error {
	if registry.StateOf(rec) == life.Destroyed {
		return fmt.Errorf("record %s, on %s: %w", rec.GetNumber(), registry.FormatTime(rec.GetDestroyedAtMillis()), registry.ErrDestroyed)
	}
	return nil
}

// Order returns the document of a registered order.
func (k *Repositories) Order(ctx context.Context, r *registrypb.Release) (doc manifest.Document, err error) {
	m, err := k.ledger.State().Manifest(r.GetRepository(), r.GetManifestSequence())
	if err != nil {
		return doc, err
	}
	if len(m.GetDisposal()) == 0 {
		return doc, fmt.Errorf("manifest %d of %s is no order: %w", m.GetSequence(), m.GetRepository(), registry.ErrNotAppraised)
	}
	text, err := k.Document(ctx, r.GetRepository(), m.GetDigest())
	if err == nil {
		doc, err = manifest.Parse(text)
	}
	return doc, err
}

// obey deletes what an order has released and is not in set: a later backup may need it again. The packs go last; before the first of them settle,
// if not nil, has readers use the new index.
func (k *Repositories) obey(ctx context.Context, files *chunkstore.Files, r *registrypb.Release, set manifest.Set, settle func(context.Context) error) (
	doc manifest.Document, err error) {
	if doc, err = k.Order(ctx, r); err != nil {
		return doc, err
	}
	for _, name := range slices.Backward(doc.Released) { // snapshots, index, data
		if settle != nil && strings.HasPrefix(name, "data/") {
			if err := settle(ctx); err != nil {
				return doc, err
			}
			settle = nil
		}
		if _, needed := set.File(name); needed {
			continue
		}
		n, err := chunkstore.ParseName(name)
		if err == nil {
			err = files.Erase(ctx, n)
		}
		if err != nil {
			return doc, fmt.Errorf("delete %s by order %d of %s: %w", name, r.GetManifestSequence(), r.GetRepository(), err)
		}
	}
	return doc, nil
}

// finishDeletions obeys the orders about a repository of this centre that it has not signed for. A crash or an error may have come between
// order and deletion, and the next backup would take what is left for something new. settle is that of [Repositories.obey].
func (k *Repositories) finishDeletions(ctx context.Context, id string, files *chunkstore.Files, set manifest.Set, settle func(context.Context) error) error {
	releases, err := k.ledger.State().Releases(id)
	if err != nil {
		return err
	}
	for _, r := range releases {
		if done, err := deletedBy(k.ledger.State(), r, k.cfg.Centre); err != nil {
			return err
		} else if done {
			continue
		}
		if _, err := k.obey(ctx, files, r, set, settle); err != nil {
			return err
		}
	}
	return nil
}

// ReleasedNames returns the files that orders about a repository have released and that are not in set.
func (k *Repositories) ReleasedNames(ctx context.Context, id string, set manifest.Set) (map[string]bool, error) {
	releases, err := k.ledger.State().Releases(id)
	if err != nil {
		return nil, err
	}
	out := map[string]bool{}
	for _, r := range releases {
		doc, err := k.Order(ctx, r)
		if err != nil {
			return nil, err
		}
		for _, name := range doc.Released {
			if _, needed := set.File(name); !needed {
				out[name] = true
			}
		}
	}
	return out, nil
}

// isReleased reports whether a file is missing because an order wants it so.
func (k *Repositories) isReleased(ctx context.Context, id, name string) (bool, error) {
	releases, err := k.ledger.State().Releases(id)
	if err != nil || len(releases) == 0 {
		return false, err
	}
	set, gap, err := k.RegisteredSet(ctx, id)
	if err = errors.Join(err, gap); err != nil {
		return false, err
	}
	names, err := k.ReleasedNames(ctx, id, set)
	return names[name], err
}

// deletedBy reports whether a centre has signed that it has deleted what an order released.
func deletedBy(state *registry.State, r *registrypb.Release, centre string) (bool, error) {
	all, err := state.Deletions(r.GetRepository(), r.GetManifestSequence())
	return slices.ContainsFunc(all, func(d *registrypb.Deletion) bool { return d.GetHolder() == centre }), err
}

// ordersPause is how long deletionJob waits between two looks: most changes of the registry are none of its business.
const ordersPause = time.Second

// deletionJob deletes what registered orders have released, from this centre's repositories and from those that it holds for others, and
// signs that it did. Another centre's files go only after this one has the set without them, whole and receipted.
func (s *Service) deletionJob() job.Job {
	return job.Job{
		Name: "deletion-orders", Changed: s.ledger.Changed, Pause: ordersPause, Retry: job.Backoff{First: 10 * ordersPause},
		Failure: job.Warn("an order to delete files waits"), Run: job.Plain(s.FollowAll),
	}
}

// FollowAll obeys every deletion order whose time has come here.
func (s *Service) FollowAll(ctx context.Context) error {
	state := s.ledger.State()
	own, err := state.Repositories(s.cfg.Centre)
	if err != nil {
		return err
	}
	if recovering, err := s.repos.Recovering(); err != nil {
		return err
	} else if recovering {
		own = nil
	}
	facts, err := assignment.Read(&state.Reader)
	if err != nil {
		return err
	}
	held, err := facts.At(s.cfg.Centre)
	if err != nil {
		return err
	}
	left, err := facts.Left(s.cfg.Centre)
	if err != nil {
		return err
	}
	for _, r := range slices.Concat(held, left) {
		own = append(own, r.Repository)
	}
	counts := func(r *registrypb.Repository) bool {
		return !slices.ContainsFunc(left, func(x assignment.Kept) bool { return x.GetId() == r.GetId() })
	}
	var failed []error
	for _, r := range own {
		releases, err := state.Releases(r.GetId())
		if err != nil {
			return err
		}
		for _, x := range releases {
			if done, err := deletedBy(state, x, s.cfg.Centre); err != nil {
				return err
			} else if !done {
				failed = append(failed, s.follow(ctx, r, x, counts(r)))
			}
		}
	}
	return errors.Join(failed...)
}

// follow obeys one order, if its time has come here: at once for a copy that does not count.
func (s *Service) follow(ctx context.Context, r *registrypb.Repository, x *registrypb.Release, counts bool) error {
	if r.GetOwner() == s.cfg.Centre {
		return s.Rewrite(ctx, r.GetId(), func(w *Rewriter) error { return w.Delete(ctx, x) })
	}
	sequence := x.GetManifestSequence()
	if counts {
		receipts, err := s.ledger.State().Receipts(r.GetId())
		if err != nil {
			return err
		}
		i := slices.IndexFunc(receipts, func(c *registrypb.Receipt) bool {
			return c.GetHolder() == s.cfg.Centre && c.GetHolderSerial() == s.holdings.serial && c.GetManifestSequence() >= sequence
		})
		if i < 0 {
			return nil
		}
		sequence = receipts[i].GetManifestSequence()
	}
	set, gap, err := s.repos.SetAt(ctx, r.GetId(), sequence)
	if err = errors.Join(err, gap); err != nil {
		return err
	}
	store, err := s.holdings.Store(r.GetId(), false)
	if err != nil {
		return err
	}
	doc, err := s.repos.obey(ctx, store.Files, x, set, nil)
	if err != nil {
		return err
	}
	return s.signDeletion(ctx, x, doc)
}

// Delete removes what an order has released from the repository, and registers that it did.
func (w *Rewriter) Delete(ctx context.Context, x *registrypb.Release) error {
	doc, err := w.service.repos.obey(ctx, w.own.Files, x, w.own.set, w.own.Repo.Reload)
	if err == nil {
		err = w.own.Repo.Reload(ctx)
	}
	if err != nil {
		return err
	}
	return w.service.signDeletion(ctx, x, doc)
}

// signDeletion registers this centre's word that it has deleted what an order released.
func (s *Service) signDeletion(ctx context.Context, x *registrypb.Release, doc manifest.Document) error {
	now, err := s.keys.Signing()
	if err != nil {
		return err
	}
	d := &registrypb.Deletion{
		Repository: x.GetRepository(), ManifestSequence: x.GetManifestSequence(), Holder: s.cfg.Centre, HolderSerial: s.holdings.serial,
		Files: uint64(len(doc.Released)), SizeBytes: uint64(doc.ReleasedBytes), DeletedAtMillis: time.Now().UnixMilli(),
	}
	d.Signature = ed25519.Sign(now.Receipt, registry.DeletionStatement(d))
	if _, err := s.ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_PutDeletion{PutDeletion: d}}); err != nil {
		return err
	}
	s.log.Info("files deleted by order", "repository", d.GetRepository(), "seq", d.GetManifestSequence(), "files", d.GetFiles(), "bytes",
		d.GetSizeBytes())
	return nil
}

// Behind lists the centres that keep a repository, get what is new, and have no receipt for a manifest or a later one.
func (s *Service) Behind(r *registrypb.Repository, sequence uint64) (codes []string, err error) {
	facts, err := assignment.Read(&s.ledger.State().Reader)
	if err != nil {
		return nil, err
	}
	situation, err := facts.Situation(r)
	if err != nil {
		return nil, err
	}
	plan := placement.Make(situation)
	for _, c := range situation.Candidates {
		if c.Agreed && plan.Of(c.Code) != placement.Spare && c.Sequence < sequence {
			codes = append(codes, c.Code)
		}
	}
	return codes, nil
}

// errGap is returned for a repository whose list of files is not known to its end.
var errGap = fmt.Errorf("a list of the repository's files is lost, so that nothing can be taken out of it: %w", rpc.ErrLost)
