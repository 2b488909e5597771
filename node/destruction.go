package node

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"dengbei/chunkstore"
	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/removal"
	"dengbei/chunkstore/repository"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// The content of records shares packs and snapshots with that of others, so it leaves a repository in two steps. First what others need is
// written anew and registered as a backup like any other, and the centres that hold the repository fetch it. Only once all of them have signed
// for that does an order release the old files. At no moment does anything that stays depend on one copy.

// destruction takes the content of records out of one repository of this centre.
type destruction struct {
	n       *Node
	id      []byte               // of the appraisal
	records []*registrypb.Record // whose content goes, wherever it lies
	order   *registrypb.ReleaseRecords
}

// rewritten is what a node remembers between the two steps.
type rewritten struct {
	Paths    []string    `json:"paths"`
	Sequence uint64      `json:"sequence"` // of the manifest with the new files
	Moves    [][2]string `json:"moves"`    // snapshots, and what takes their place, if anything does
	Surplus  []string    `json:"surplus"`  // files that may go
}

func (r *rewritten) plan() (*removal.Plan, error) {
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

// paths returns where the content of the records lies in snapshots.
func (d *destruction) paths() []string {
	var out []string
	for _, r := range d.records {
		out = append(out, "/"+strings.Trim(r.GetContent().GetPath(), "/"))
	}
	return out
}

// takeRepository returns one of this centre with its newest set and without what orders have released, and keeps everybody else from
// changing it until end is called.
func (n *Node) takeRepository(ctx context.Context, id string) (own *ownRepository, end func(), err error) {
	goOn, err := n.desk.Pause()
	if err != nil {
		return nil, nil, fmt.Errorf("repository %s: %w", id, err)
	}
	defer func() {
		if err != nil {
			goOn()
		}
	}()
	k := n.keeper
	if err := k.CatchUp(ctx); err != nil {
		return nil, nil, err
	}
	for range 3 {
		if own, err = k.Registered(ctx, id); err != nil {
			return nil, nil, err
		}
		own.mu.Lock()
		newest, err := k.isNewest(own)
		if newest && err == nil {
			if err = k.finishDeletions(ctx, id, own.files, own.set, own.repo.Reload); err == nil {
				return own, func() { own.mu.Unlock(); goOn() }, nil
			}
		}
		own.mu.Unlock()
		if err != nil {
			return nil, nil, err
		}
		k.forget(id)
	}
	return nil, nil, fmt.Errorf("repository %s: %w", id, errGap)
}

// store shows the repository to whatever rewrites it. done removes what that has cached.
func (d *destruction) store(own *ownRepository) (s removal.Store, done func() error, err error) {
	password, err := identity.ReadPrivate(repositoryPasswordPath(d.n.cfg, own.id))
	if err != nil {
		return s, nil, fmt.Errorf("password of repository %s: %w", own.id, err)
	}
	cache := d.n.cfg.Path("disposal", "tables")
	if err := os.MkdirAll(cache, 0o700); err != nil {
		return s, nil, err
	}
	return removal.Store{
		Files: d.n.keeper.healing(own.id, own.files),
		Open: func(ctx context.Context, files repository.Files) (*repository.Repository, error) {
			tables, err := os.MkdirTemp(cache, "") // each sees another index
			if err != nil {
				return nil, err
			}
			return repository.Open(ctx, files, strings.TrimSpace(string(password)), repository.Options{CacheDir: tables})
		},
		Stays: func(name chunkstore.Name) bool { _, ok := own.set.File(name.String()); return ok },
	}, func() error { return os.RemoveAll(cache) }, nil
}

// prepare has everything that is to stay of a repository registered in files of its own, and returns which centres do not have them yet.
func (d *destruction) prepare(ctx context.Context, r *registrypb.Repository) (waits []string, err error) {
	own, end, err := d.n.takeRepository(ctx, r.GetId())
	if err != nil {
		return nil, err
	}
	defer end()
	s, done, err := d.store(own)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, done()) }()
	x, err := d.current(ctx, own, s)
	if err != nil || x == nil {
		return nil, err
	}
	return d.n.behind(r, x.Sequence)
}

// current returns the plan for a repository if it still holds, or makes and registers it anew; nil if the repository has nothing of the records.
func (d *destruction) current(ctx context.Context, own *ownRepository, s removal.Store) (*rewritten, error) {
	x, paths := &rewritten{}, d.paths()
	if err := d.n.recall("disposal", own.id, x); err != nil {
		return nil, err
	}
	if slices.Equal(x.Paths, paths) {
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
		d.n.log.Info("what is to stay of a repository is written anew", "repository", own.id, "err", err)
	}
	if err := dropOrphans(ctx, own.files, own.set); err != nil {
		return nil, fmt.Errorf("repository %s: %w", own.id, err)
	}
	plan, err := removal.Rewrite(ctx, s, paths)
	if err != nil || len(plan.Moves) == 0 {
		return nil, err
	}
	x = &rewritten{Paths: paths}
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
	if x.Sequence, err = d.register(ctx, own, snapshots); err != nil {
		return nil, err
	}
	return x, d.n.remember("disposal", own.id, x)
}

// register has the files registered that a repository gained, and returns the number of the newest manifest.
func (d *destruction) register(ctx context.Context, own *ownRepository, snapshots []digest.Digest) (uint64, error) {
	added, whole, err := d.n.keeper.added(ctx, own, snapshots...)
	if err == nil && !whole {
		err = d.n.keeper.complete(ctx, own)
	}
	if err != nil {
		return 0, fmt.Errorf("read back %s: %w", own.id, err)
	}
	if len(added) == 0 {
		head, err := d.n.ledger.state().Head(own.id)
		return head.GetSequence(), err
	}
	t, err := d.n.keeper.next(own, "", added, nil)
	if err != nil {
		return 0, err
	}
	outcome, err := d.n.ledger.ProposeOne(ctx, d.rewrite(t))
	if outcome == nil {
		d.n.keeper.unanswered.Store(d.rewrite(t))
	}
	if err != nil {
		return 0, err
	}
	own.Registered(t)
	return outcome.GetSequence(), own.repo.Reload(ctx) // this replica may not have applied it yet
}

func (d *destruction) rewrite(t *taken) *registrypb.Command {
	return &registrypb.Command{Kind: &registrypb.Command_RewriteBackup{
		RewriteBackup: &registrypb.RewriteBackup{Authority: d.n.cfg.Centre, Id: d.id, Manifest: t.manifest},
	}}
}

// release has the surplus of a repository released, and deletes it here.
func (d *destruction) release(ctx context.Context, r *registrypb.Repository) error {
	own, end, err := d.n.takeRepository(ctx, r.GetId())
	if err != nil {
		return err
	}
	defer end()
	ordered, err := d.command(ctx, r, own)
	if err != nil || !ordered {
		return err
	}
	ctx = context.WithoutCancel(ctx) // if the rest fails, deletionJob does it
	if err := d.n.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return err
	}
	releases, err := d.n.ledger.state().Releases(own.id)
	if err != nil {
		return err
	}
	return d.n.followOwn(ctx, own, releases[len(releases)-1])
}

// command registers the order for a repository, if it has something of the records. What [destruction.prepare] said is found out again.
func (d *destruction) command(ctx context.Context, r *registrypb.Repository, own *ownRepository) (ordered bool, err error) {
	s, done, err := d.store(own)
	if err != nil {
		return false, err
	}
	defer func() { err = errors.Join(err, done()) }()
	x, err := d.current(ctx, own, s)
	if err != nil {
		return false, err
	}
	c := &registrypb.ReleaseRecords{Authority: d.n.cfg.Centre, Id: d.id, Sealed: d.order.GetSealed(), Witnesses: d.order.GetWitnesses()}
	if c.Records, err = d.signed(own.id); err != nil {
		return false, err
	}
	if x == nil && len(c.GetRecords()) == 0 {
		return false, nil
	}
	if x == nil { // their bytes were lost before
		x = &rewritten{}
	}
	if behind, err := d.n.behind(r, x.Sequence); err != nil {
		return false, err
	} else if len(behind) > 0 { // the plan had to be made anew
		return false, fmt.Errorf("repository %s has changed meanwhile, and centres %s first have to fetch something: release again when they have: %w",
			own.id, strings.Join(behind, ", "), registry.ErrDisposalWaits)
	}
	c.Rewritten = x.Sequence
	for _, m := range x.Moves {
		if m[1] != "" {
			c.Moved = append(c.Moved, &registrypb.MovedSnapshot{From: m[0], To: m[1]})
		}
	}
	t, err := d.n.keeper.next(own, "", nil, x.Surplus)
	if err != nil {
		return false, err
	}
	c.Manifest = t.manifest
	if c.Signature, err = d.n.signNow(func(origin string) []byte { return registry.OrderStatement(origin, c) }); err != nil {
		return false, err
	}
	if _, err := d.n.ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_ReleaseRecords{ReleaseRecords: c}}); err != nil {
		return false, err
	}
	own.Registered(t)
	return true, nil
}

// signed returns the authority's word for each record whose backup is in a repository.
func (d *destruction) signed(repository string) (out []*registrypb.ReleasedRecord, err error) {
	for _, r := range d.records {
		if r.GetRepository() != repository {
			continue
		}
		signature, err := d.n.signNow(func(origin string) []byte { return tlog.DestructionStatement(origin, r.GetNumber(), r.GetSeq()) })
		if err != nil {
			return nil, err
		}
		out = append(out, &registrypb.ReleasedRecord{Seq: r.GetSeq(), Signature: signature})
	}
	return out, nil
}

// signNow signs a statement of the authority with all keys that the end of the log wants.
func (n *Node) signNow(statement func(origin string) []byte) (string, error) {
	state := n.ledger.state()
	network, err := state.Network()
	if err != nil {
		return "", err
	}
	now, err := n.keys.Signing()
	if err != nil {
		return "", err
	}
	return now.signFor(state, state.Size(), statement(network.GetOrigin()))
}

// run destroys the content of the records, or returns which centres first have to fetch something.
func (d *destruction) run(ctx context.Context) (waits []string, err error) {
	d.n.disposing.Lock()
	defer d.n.disposing.Unlock()
	if err := d.n.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return nil, err
	}
	all, err := d.n.ledger.state().Repositories(d.n.cfg.Centre)
	if err != nil {
		return nil, err
	}
	home := func(r *registrypb.Repository) bool {
		return slices.ContainsFunc(d.records, func(x *registrypb.Record) bool { return x.GetRepository() == r.GetId() })
	}
	all = slices.DeleteFunc(all, func(r *registrypb.Repository) bool {
		_, err := d.n.ledger.state().Manifest(r.GetId(), 1)
		return errors.Is(err, registry.ErrNotFound) && !home(r) // nothing was ever in it
	})
	var open []*registrypb.Repository
	for _, r := range all {
		behind, err := d.prepare(ctx, r)
		if errors.Is(err, rpc.ErrLost) && !home(r) { // it is closed, and no backup can follow in it
			d.n.log.Warn("a repository cannot be looked through for records that are to be destroyed", "repository", r.GetId(), "err", err)
			continue
		}
		if err != nil {
			return nil, err
		}
		open = append(open, r)
		for _, code := range behind {
			if !slices.Contains(waits, code) {
				waits = append(waits, code)
			}
		}
	}
	if len(waits) > 0 {
		return waits, nil
	}
	// Records count as destroyed with their own repository, so that comes after those with what was stored of them before a loss.
	slices.SortStableFunc(open, func(a, b *registrypb.Repository) int {
		rank := map[bool]int{true: 1}
		return rank[home(a)] - rank[home(b)]
	})
	for _, r := range open {
		if err := d.release(ctx, r); err != nil {
			return nil, err
		}
	}
	return nil, nil
}
