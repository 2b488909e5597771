package storage

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"dengbei/chunkstore"
	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/prune"
	"dengbei/chunkstore/removal"
	"dengbei/chunkstore/repository"
	"dengbei/node/identity"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/store/volumes"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/registrypb"
	"dengbei/replication/manifest"
)

// Pauser holds up the backup and registration of submissions while a repository is rewritten.
type Pauser interface {
	// WhilePaused calls f, or returns an error that names the repository if registration cannot pause now.
	WhilePaused(repository string, f func() error) error
}

// Rewriter takes content out of one repository of this centre, for the time of one call of [Service.Rewrite].
type Rewriter struct {
	service *Service
	own     *Repository
	clean   bool // as for a [Writer]
}

// Rewrite calls rewrite as the only writer of a repository of this centre, with its newest set and without what orders have released.
// Registration is paused first, then the repository is locked: a snapshot takes the two in the same order.
func (s *Service) Rewrite(ctx context.Context, id string, rewrite func(*Rewriter) error) error {
	return s.pauser.WhilePaused(id, func() error {
		k := s.repos
		if err := k.CatchUp(ctx); err != nil {
			return err
		}
		for range 3 {
			own, err := k.Registered(ctx, id)
			if err != nil {
				return err
			}
			newest := false
			err = k.Write(own, func(writer *Writer) error {
				newest = true
				w := &Rewriter{service: s, own: own, clean: writer.clean}
				if err := w.undoForeignOrders(ctx); err != nil {
					return err
				}
				if err := k.finishDeletions(ctx, id, own.Files, own.set, own.Repo.Reload); err != nil {
					return err
				}
				if err := w.dropWithheld(ctx); err != nil {
					return err
				}
				return rewrite(w)
			})
			if newest || err != nil {
				return err
			}
			k.Forget(id)
		}
		return message.New("about.repository", "repository", id).Wrap(errGap)
	})
}

// RewriteToDelete is [Service.Rewrite] for a deletion that is decided already, and that nobody watches. It raises an alarm while a lost
// manifest holds it up.
func (s *Service) RewriteToDelete(ctx context.Context, id string, rewrite func(*Rewriter) error) error {
	err := s.Rewrite(ctx, id, rewrite)
	if errors.Is(err, errGap) {
		return s.repos.stalled(ctx, id, errGap)
	}
	return err
}

// Removal says what is to leave a repository, and why.
type Removal struct {
	Reason    registrypb.OrderReason
	Appraisal []byte   // of a disposal
	Paths     []string // in snapshots; none for unused files

	Notes []removal.Note // for the bags that lose some of their files

	// Again is set if the paths were destroyed before, the last one at DestroyedAtMillis. What was stored after that instant shares
	// nothing with what went then.
	Again             bool
	DestroyedAtMillis int64
}

// unusedPercent is the share of its packs that a repository may waste unless content has to be destroyed. Without it, every night's expiry
// would rewrite, and send to every holder, each pack that has lost a chunk.
const unusedPercent = 20

func (r Removal) isDisposal() bool { return r.Reason == registrypb.OrderReason_ORDER_REASON_DISPOSAL }

// progressName names the file in which a node remembers the plan for a repository. Several disposals can wait at once.
func (r Removal) progressName(repository string) string {
	if r.Again {
		return repository + ".again"
	}
	if r.isDisposal() {
		return fmt.Sprintf("%s.%x", repository, r.Appraisal)
	}
	return fmt.Sprintf("%s.%d", repository, r.Reason)
}

// Rewritten is what a node remembers between the two steps.
type Rewritten struct {
	Paths    []string    `json:"paths"`
	Sequence uint64      `json:"sequence"` // of the manifest with the new files
	Moves    [][2]string `json:"moves"`    // snapshots, and what takes their place, if anything does
	Surplus  []string    `json:"surplus"`  // files that may go

	// Untraced has the paths of which content may stay in the repository, because files are lost through which it would be found.
	// A path that never existed can be among them. Moves and Surplus may be empty then.
	Untraced []string `json:"untraced,omitempty"`
}

func (r *Rewritten) plan() (*removal.Plan, error) {
	p := &removal.Plan{Untraced: r.Untraced}
	for _, m := range r.Moves {
		from, err := digest.Parse(m[0])
		if err != nil {
			return nil, err
		}
		to := digest.Digest{}
		if m[1] != "" {
			if to, err = digest.Parse(m[1]); err != nil {
				return nil, err
			}
		}
		p.Moves = append(p.Moves, removal.Move{From: from, To: to})
	}
	for _, s := range r.Surplus {
		name, err := chunkstore.ParseName(s)
		if err != nil {
			return nil, err
		}
		p.Surplus = append(p.Surplus, name)
	}
	return p, nil
}

func (r *Rewritten) setSurplus(p *removal.Plan) {
	r.Surplus = nil
	for _, name := range p.Surplus {
		r.Surplus = append(r.Surplus, name.String())
	}
}

// BehindPlan is [Service.Behind] for the files of the last plan that was made for a reason.
func (s *Service) BehindPlan(repository *registrypb.Repository, r Removal) ([]string, error) {
	x := &Rewritten{}
	if err := datadir.LoadProgress(s.cfg, s.log, datadir.RemovalPlans, r.progressName(repository.GetId()), x); err != nil {
		return nil, err
	}
	return s.Behind(repository, x.Sequence)
}

// HasOpenPlan reports whether a plan was made for a removal, and no disposal or purge has been ordered in the repository since.
func (s *Service) HasOpenPlan(id string, r Removal) (bool, error) {
	x := &Rewritten{}
	if err := datadir.LoadProgress(s.cfg, s.log, datadir.RemovalPlans, r.progressName(id), x); err != nil || len(x.Surplus) == 0 {
		return false, err
	}
	since, err := s.ledger.State().ReleasesAfter(id, x.Sequence)
	return !slices.ContainsFunc(since, IsDestruction), err
}

// Prepare writes what is to stay into files of its own and registers these, unless an earlier plan still holds. It returns nil if the
// repository has nothing to remove, and no path is untraced.
func (w *Rewriter) Prepare(ctx context.Context, r Removal) (_ *Rewritten, err error) {
	s, done, err := w.store(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, done()) }()
	s.Notes, s.Again = r.Notes, r.Again
	if !r.isDisposal() && r.Reason != registrypb.OrderReason_ORDER_REASON_PURGE {
		s.MaxUnused = prune.Limit{Percent: unusedPercent}
	}
	if len(s.Lost) > 0 || s.Partial { // the plan would take released files for the remains of a lost record
		if err := w.dropReleased(ctx, s); err != nil {
			return nil, w.service.repos.stalled(ctx, w.own.ID, err)
		}
	}
	if err := w.service.repos.dropReturned(ctx, w.own); err != nil {
		return nil, err
	}
	return w.current(ctx, s, r)
}

// ForgetPlan deletes a plan that was carried out. One that stays is never used again, because its files are released.
func (w *Rewriter) ForgetPlan(r Removal) {
	_ = os.Remove(datadir.RemovalPlans.File(w.service.cfg, r.progressName(w.own.ID)))
}

// fetchMissing fetches the registered files of some kinds that are missing here or cut off, unless they were declared lost.
func (w *Rewriter) fetchMissing(ctx context.Context, lost map[chunkstore.Name]bool, kinds ...chunkstore.Kind) error {
	sizes, err := listSizes(ctx, w.own.Files, kinds...)
	if err != nil {
		return err
	}

	var first error
	for f := range w.own.set.Files() {
		name, err := chunkstore.ParseName(f.Name)
		if size, here := sizes[name]; err != nil || !slices.Contains(kinds, name.Kind) || lost[name] || here && size == f.SizeBytes {
			continue
		}
		// A lost file is no reason to stop: the others are then registered as lost with it.
		err = w.service.repos.Healer.Heal(ctx, w.own.ID, name, fmt.Errorf("%s: %w", name, os.ErrNotExist))
		if err != nil && !errors.Is(err, rpc.ErrLost) {
			return err
		}
		if first == nil {
			first = err
		}
	}
	return first
}

// Release builds the manifest without the surplus files, and calls register to register the order that carries it.
func (w *Rewriter) Release(surplus []string, register func(*registrypb.Manifest) error) error {
	t, err := w.service.repos.next(w.own, "", nil, surplus)
	if err != nil {
		return err
	}
	if err := register(t.Manifest); err != nil {
		return err
	}
	w.own.set = t.next
	return nil
}

// ReleaseAndDelete is [Rewriter.Release], and then deletes the files here.
func (w *Rewriter) ReleaseAndDelete(ctx context.Context, surplus []string, register func(*registrypb.Manifest) error) error {
	if err := w.Release(surplus, register); err != nil {
		return err
	}
	ctx = context.WithoutCancel(ctx) // if the rest fails, the job that follows deletion orders does it
	if err := w.service.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return err
	}
	m, err := w.service.ledger.State().ManifestByDigest(tipBytes(w.own.set))
	if err != nil {
		return err
	}
	orders, err := w.service.ledger.State().ReleasesAfter(w.own.ID, m.GetSequence()-1)
	if err != nil {
		return err
	}
	if len(orders) == 0 {
		return fmt.Errorf("manifest %d of %s is no order: %w", m.GetSequence(), w.own.ID, rpc.ErrState)
	}
	return w.Delete(ctx, orders[0])
}

// store shows the repository to whatever rewrites it. done removes what that has cached.
func (w *Rewriter) store(ctx context.Context) (s removal.Store, done func() error, err error) {
	return w.service.repos.removalStore(ctx, w.own.ID, w.own.Files, w.own.set)
}

// removalStore is [Rewriter.store] for any repository of this centre.
func (k *Repositories) removalStore(ctx context.Context, id string, files volumes.Files, set manifest.Set) (
	s removal.Store, done func() error, err error) {
	password, err := identity.ReadPrivate(datadir.RepositoryPasswordPath(k.cfg, id))
	if err != nil {
		return s, nil, fmt.Errorf("password of repository %s: %w", id, err)
	}
	s = removal.Store{Files: k.healing(id, files), Stays: inSet(set)}
	s.Destroyed = k.destroyedPaths(ctx, id, files)
	if s.Lost, s.Partial, err = k.losses(id, set); err != nil {
		return s, nil, err
	}
	if len(s.Lost) > 0 || s.Partial {
		if s.Released, err = k.DeletedNames(ctx, id, set); err != nil {
			return s, nil, err
		}
	}

	cache := k.cfg.Path("disposal", "tables", id)
	if err := os.MkdirAll(cache, 0o700); err != nil {
		return s, nil, err
	}
	s.Open = func(ctx context.Context, files repository.Files) (*repository.Repository, error) {
		tables, err := os.MkdirTemp(cache, "") // each sees another index
		if err != nil {
			return nil, err
		}
		return repository.Open(ctx, files, strings.TrimSpace(string(password)), repository.Options{CacheDir: tables})
	}
	return s, func() error { return os.RemoveAll(cache) }, nil
}

// losses returns the files of a set that were declared lost. partial says that a lost record's snapshot is not even in the set, as
// after the loss of its manifest.
func (k *Repositories) losses(id string, set manifest.Set) (lost map[chunkstore.Name]bool, partial bool, err error) {
	names, err := k.ledger.State().LostFiles(id)
	if err != nil {
		return nil, false, err
	}
	lost = map[chunkstore.Name]bool{}
	for text := range names {
		if name, err := chunkstore.ParseName(text); err == nil && inSet(set)(name) {
			lost[name] = true
		}
	}

	records, err := lostRecordsIn(k.ledger.State(), id)
	return lost, slices.ContainsFunc(records, func(r *registrypb.Record) bool {
		_, named := set.File("snapshots/" + r.GetSnapshot())
		return !named
	}), err
}

// current returns the plan for a repository if it still holds, or makes and registers it anew; nil if the repository has nothing of the records.
func (w *Rewriter) current(ctx context.Context, s removal.Store, r Removal) (*Rewritten, error) {
	x, paths, name := &Rewritten{}, r.Paths, r.progressName(w.own.ID)
	if err := datadir.LoadProgress(w.service.cfg, w.service.log, datadir.RemovalPlans, name, x); err != nil {
		return nil, err
	}

	// A plan knows only the snapshots that it can list, and would release the packs of the others. A missing pack matters only if
	// there is something to remove.
	if err := w.fetchMissing(ctx, s.Lost, chunkstore.Snapshot, chunkstore.Index); err != nil {
		return nil, w.service.repos.stalled(ctx, w.own.ID, err)
	}
	missing := w.fetchMissing(ctx, s.Lost, chunkstore.Pack)
	if missing == nil {
		if err := w.checkAwaited(ctx, s, r); err != nil {
			return nil, err
		}
	}

	released := slices.ContainsFunc(x.Surplus, func(name string) bool { _, ok := w.own.set.File(name); return !ok })
	if slices.Equal(x.Paths, paths) && len(x.Surplus) > 0 && !released && missing == nil {
		amended, err := w.recheck(ctx, s, x)
		if err == nil && amended {
			return x, w.keepAmended(ctx, r, x)
		}
		if err == nil {
			return x, nil
		}
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		w.service.log.Info("what is to stay of a repository is written anew", "repository", w.own.ID, "err", err)
	}
	if err := dropOrphans(ctx, w.own.Files, w.own.set); err != nil {
		return nil, w.service.repos.stalled(ctx, w.own.ID, err)
	}
	var plan *removal.Plan
	var err error
	if len(paths) == 0 {
		plan, err = removal.Unused(ctx, s)
	} else {
		plan, err = removal.Rewrite(ctx, s, paths)
	}
	// Unregistered packs may be gone now, and the next backup must not count on them.
	err = errors.Join(err, w.own.Repo.Reload(context.WithoutCancel(ctx)))
	if err == nil && len(plan.Moves)+len(plan.Surplus)+len(plan.Untraced) == 0 {
		return nil, nil
	}
	if err = errors.Join(missing, err); err != nil {
		return nil, w.service.repos.stalled(ctx, w.own.ID, err)
	}

	x = &Rewritten{Paths: paths, Untraced: plan.Untraced}
	var snapshots []digest.Digest
	for _, m := range plan.Moves {
		move := [2]string{m.From.Hex()}
		if !m.To.IsZero() {
			move[1] = m.To.Hex()
			snapshots = append(snapshots, m.To)
		}
		x.Moves = append(x.Moves, move)
	}
	x.setSurplus(plan)
	if x.Sequence, err = w.register(ctx, r, snapshots); err != nil {
		return nil, err
	}
	return x, datadir.SaveProgress(w.service.cfg, datadir.RemovalPlans, name, x)
}

// recheck proves that a stored plan still holds, once it has the index files that other plans have written since.
func (w *Rewriter) recheck(ctx context.Context, s removal.Store, x *Rewritten) (amended bool, _ error) {
	plan, errPlan := x.plan()
	head, err := w.service.ledger.State().Head(w.own.ID)
	if err := errors.Join(errPlan, err); err != nil {
		return false, err
	}
	if head.GetSequence() != x.Sequence {
		if amended, err = removal.Amend(ctx, s, plan); err != nil {
			return false, err
		}
	}

	x.setSurplus(plan)
	return amended, removal.Check(ctx, s, x.Paths, plan)
}

// keepAmended registers the new index files of a plan. Its sequence stays, and so nobody waits for them: packs give an index again.
func (w *Rewriter) keepAmended(ctx context.Context, r Removal, x *Rewritten) error {
	if _, err := w.register(ctx, r, nil); err != nil {
		return err
	}
	return datadir.SaveProgress(w.service.cfg, datadir.RemovalPlans, r.progressName(w.own.ID), x)
}

// register has the files registered that a repository gained, and returns the number of the newest manifest.
func (w *Rewriter) register(ctx context.Context, r Removal, snapshots []digest.Digest) (uint64, error) {
	added, whole, err := w.service.repos.added(ctx, w.own, snapshots...)
	if err == nil && !whole {
		err = w.service.repos.complete(ctx, w.own)
	}
	if err != nil {
		return 0, w.service.repos.stalled(ctx, w.own.ID, fmt.Errorf("read back: %w", err))
	}
	if len(added) == 0 {
		head, err := w.service.ledger.State().Head(w.own.ID)
		return head.GetSequence(), err
	}
	return w.Add(ctx, r, added)
}

// Add registers files that were read back, in a manifest without a snapshot, and returns its number.
func (w *Rewriter) Add(ctx context.Context, r Removal, added []manifest.File) (uint64, error) {
	t, err := w.service.repos.next(w.own, "", added, nil)
	if err != nil {
		return 0, err
	}
	c := &registrypb.Command{Kind: &registrypb.Command_RewriteBackup{
		RewriteBackup: &registrypb.RewriteBackup{Authority: w.service.cfg.Centre, Id: r.Appraisal, Manifest: t.Manifest, Reason: r.Reason},
	}}
	outcome, err := w.service.ledger.ProposeOne(ctx, c)
	if outcome == nil {
		w.service.repos.unanswered.Store(c)
	}
	if err != nil {
		return 0, err
	}
	w.own.set = t.next
	return outcome.GetSequence(), w.own.Repo.Reload(ctx) // this replica may not have applied it yet
}
