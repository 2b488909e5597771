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
	"dengbei/node/message"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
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
			err = k.Write(own, func(*Writer) error {
				newest = true
				w := &Rewriter{service: s, own: own}
				if err := w.undoForeignOrders(ctx); err != nil {
					return err
				}
				if err := k.finishDeletions(ctx, id, own.Files, own.set, own.Repo.Reload); err != nil {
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

// Removal says what is to leave a repository, and why.
type Removal struct {
	Reason    registrypb.OrderReason
	Appraisal []byte   // of a disposal
	Paths     []string // in snapshots; none for unused files

	Notes []removal.Note // for the bags that lose some of their files
}

// unusedPercent is the share of its packs that a repository may waste unless content has to be destroyed. Without it, every night's expiry
// would rewrite, and send to every holder, each pack that has lost a chunk.
const unusedPercent = 20

func (r Removal) isDisposal() bool { return r.Reason == registrypb.OrderReason_ORDER_REASON_DISPOSAL }

// progressName names the file in which a node remembers the plan for a repository.
func (r Removal) progressName(repository string) string {
	if r.isDisposal() {
		return repository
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
	p := &removal.Plan{}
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

// BehindPlan is [Service.Behind] for the files of the last plan that was made for a reason.
func (s *Service) BehindPlan(repository *registrypb.Repository, r Removal) ([]string, error) {
	x := &Rewritten{}
	if err := datadir.LoadProgress(s.cfg, s.log, "disposal", r.progressName(repository.GetId()), x); err != nil {
		return nil, err
	}
	return s.Behind(repository, x.Sequence)
}

// Prepare writes what is to stay into files of its own and registers these, unless an earlier plan still holds. It returns nil if the
// repository has nothing to remove, and no path is untraced.
func (w *Rewriter) Prepare(ctx context.Context, r Removal) (_ *Rewritten, err error) {
	if err := w.repairSnapshots(ctx); err != nil {
		return nil, message.New("about.repository", "repository", w.own.ID).Wrap(err)
	}
	s, done, err := w.store()
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, done()) }()
	s.Notes = r.Notes
	if !r.isDisposal() && r.Reason != registrypb.OrderReason_ORDER_REASON_PURGE {
		s.MaxUnused = prune.Limit{Percent: unusedPercent}
	}
	return w.current(ctx, s, r)
}

// repairSnapshots fetches the registered snapshots that are missing here. A plan knows only those that it can list, and would release the
// packs of the others. One that no centre has is left to [Rewriter.register], which refuses any plan then.
func (w *Rewriter) repairSnapshots(ctx context.Context) error {
	here := map[chunkstore.Name]bool{}
	for e, err := range w.own.Files.List(ctx, chunkstore.Snapshot) {
		if err != nil {
			return err
		}
		here[e.Name] = true
	}
	for f := range w.own.set.Files() {
		name, err := chunkstore.ParseName(f.Name)
		if err != nil || name.Kind != chunkstore.Snapshot || here[name] {
			continue
		}
		if err := w.service.repos.healing(w.own.ID, w.own.Files).Heal(ctx, name, os.ErrNotExist); err != nil && !errors.Is(err, rpc.ErrLost) {
			return err
		}
	}
	return nil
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
func (w *Rewriter) store() (s removal.Store, done func() error, err error) {
	password, err := identity.ReadPrivate(datadir.RepositoryPasswordPath(w.service.cfg, w.own.ID))
	if err != nil {
		return s, nil, fmt.Errorf("password of repository %s: %w", w.own.ID, err)
	}
	cache := w.service.cfg.Path("disposal", "tables")
	if err := os.MkdirAll(cache, 0o700); err != nil {
		return s, nil, err
	}
	return removal.Store{
		Files: w.service.repos.healing(w.own.ID, w.own.Files),
		Open: func(ctx context.Context, files repository.Files) (*repository.Repository, error) {
			tables, err := os.MkdirTemp(cache, "") // each sees another index
			if err != nil {
				return nil, err
			}
			return repository.Open(ctx, files, strings.TrimSpace(string(password)), repository.Options{CacheDir: tables})
		},
		Stays: func(name chunkstore.Name) bool { _, ok := w.own.set.File(name.String()); return ok },
	}, func() error { return os.RemoveAll(cache) }, nil
}

// current returns the plan for a repository if it still holds, or makes and registers it anew; nil if the repository has nothing of the records.
func (w *Rewriter) current(ctx context.Context, s removal.Store, r Removal) (*Rewritten, error) {
	x, paths, name := &Rewritten{}, r.Paths, r.progressName(w.own.ID)
	if err := datadir.LoadProgress(w.service.cfg, w.service.log, "disposal", name, x); err != nil {
		return nil, err
	}
	released := slices.ContainsFunc(x.Surplus, func(name string) bool { _, ok := w.own.set.File(name); return !ok })
	if slices.Equal(x.Paths, paths) && len(x.Surplus) > 0 && !released {
		plan, err := x.plan()
		if err == nil {
			err = removal.Check(ctx, s, paths, plan)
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
		return nil, message.New("about.repository", "repository", w.own.ID).Wrap(err)
	}
	var plan *removal.Plan
	var err error
	if len(paths) == 0 {
		plan, err = removal.Unused(ctx, s)
	} else {
		plan, err = removal.Rewrite(ctx, s, paths)
	}
	// Unregistered packs may be gone now, and the next backup must not count on them.
	if err = errors.Join(err, w.own.Repo.Reload(context.WithoutCancel(ctx))); err != nil || len(plan.Moves)+len(plan.Surplus) == 0 {
		return nil, err
	}
	x = &Rewritten{Paths: paths}
	var snapshots []digest.Digest
	for _, m := range plan.Moves {
		move := [2]string{m.From.Hex()}
		if !m.To.IsZero() {
			move[1] = m.To.Hex()
			snapshots = append(snapshots, m.To)
		}
		x.Moves = append(x.Moves, move)
	}
	for _, name := range plan.Surplus {
		x.Surplus = append(x.Surplus, name.String())
	}
	if x.Sequence, err = w.register(ctx, r, snapshots); err != nil {
		return nil, err
	}
	return x, datadir.SaveProgress(w.service.cfg, "disposal", name, x)
}

// register has the files registered that a repository gained, and returns the number of the newest manifest.
func (w *Rewriter) register(ctx context.Context, r Removal, snapshots []digest.Digest) (uint64, error) {
	added, whole, err := w.service.repos.added(ctx, w.own, snapshots...)
	if err == nil && !whole {
		err = w.service.repos.complete(ctx, w.own)
	}
	if err != nil {
		return 0, fmt.Errorf("read back %s: %w", w.own.ID, err)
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
