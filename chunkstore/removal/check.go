package removal

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"dengbei/chunkstore"
	"dengbei/chunkstore/repository"
)

// Check proves that a plan for these paths still holds: what took another snapshot's place lacks the paths and nothing else, no snapshot
// has any of them, no pack that stays has content that must be destroyed, and each blob that is kept of a surplus pack was read from a pack
// that stays. If not, the error matches [ErrNeeded].
func Check(ctx context.Context, s Store, paths []string, p *Plan) error {
	t, err := s.check(ctx, paths, p)
	if err == nil && s.destroys(paths) {
		err = t.checkPacks(p)
	}
	if err != nil {
		return fmt.Errorf("take %d paths out of a repository: %w", len(paths), err)
	}
	return nil
}

// checkPacks proves that the content of the paths goes with the surplus. Another plan may have copied it into a new pack since, and a
// backup that was cut off may have left some that no snapshot or index names.
func (t *trace) checkPacks(p *Plan) error {
	stays := maps.Clone(t.present)
	for _, name := range p.Surplus {
		delete(stays, name)
	}
	for pack := range stays {
		if !t.repo.Indexed(pack) && !t.Lost[pack] {
			return fmt.Errorf("no index says what %s has: %w", pack, ErrNeeded)
		}
	}

	if len(p.Untraced) == len(t.paths) { // the plan itself says that content may stay
		return nil
	}
	for l := range t.repo.Blobs() {
		leftOver := t.useOf(l.Blob) == 0 && !t.Stays(l.Pack) // of a backup that was never registered, so no lost snapshot needs it
		if stays[l.Pack] && (leftOver || !t.keeps(l.Blob)) {
			return fmt.Errorf("%s may have some of their content: %w", l.Pack, ErrNeeded)
		}
	}
	return nil
}

func (s Store) check(ctx context.Context, paths []string, p *Plan) (*trace, error) {
	for _, name := range p.Surplus {
		moved := func(m Move) bool { return m.from() == name }
		if s.Lost[name] && !s.destroys(paths) {
			return nil, fmt.Errorf("%s was declared lost: %w", name, ErrNeeded)
		}
		if name.Kind != chunkstore.Pack && name.Kind != chunkstore.Index && !slices.ContainsFunc(p.Moves, moved) {
			return nil, fmt.Errorf("nothing takes the place of %s: %w", name, ErrNeeded)
		}
	}

	t, err := s.newTrace(ctx, paths, p.Moves)
	if err != nil {
		return nil, err
	}
	after, err := t.without(ctx, p.Surplus, t.keeps)
	if err != nil {
		return nil, err
	}
	return t, t.checkSnapshots(ctx, after, p.Moves)
}

// without opens the repository without some files, and proves that it still has the wanted blobs. An index entry is no proof of a blob
// that loses a copy: that one is read.
func (t *trace) without(ctx context.Context, names []chunkstore.Name, wanted func(repository.PackedBlob) bool) (*repository.Repository, error) {
	files := newView(t.Store, names...)
	after, err := t.Open(ctx, files.shown())
	if err != nil {
		return nil, err
	}

	var content []byte
	for l := range t.repo.Blobs() {
		if !wanted(l.Blob) || t.wasRemoved(l.Pack) {
			continue
		}
		if files.gone(l.Pack) == nil {
			samePack := func(x repository.Location) bool { return x.Pack == l.Pack }
			if !slices.ContainsFunc(after.Locate(l.Blob.Type, l.Blob.ID), samePack) {
				return nil, fmt.Errorf("no index would name %s: %w", l.Pack, ErrNeeded)
			}
			continue
		}
		if content, err = after.LoadBlob(ctx, l.Blob.Type, l.Blob.ID, content); err != nil {
			return nil, fmt.Errorf("what replaces %s cannot be read: %w: %w", l.Pack, err, ErrNeeded)
		}
	}
	return after, nil
}

// checkSnapshots proves that the snapshots of after are those of now without the paths.
func (t *trace) checkSnapshots(ctx context.Context, after *repository.Repository, moves []Move) (err error) {
	session := t.repo.NewDrySession()
	defer func() { err = errors.Join(err, session.Close()) }()
	for _, m := range moves {
		if err := t.checkMove(ctx, after, session, m); err != nil {
			return err
		}
	}

	all, err := t.snapshots(ctx, after)
	if err != nil || len(t.paths) == 0 {
		return err
	}
	for _, sn := range all {
		_, changed, err := t.newCutter(after, session).snapshot(ctx, sn, t.paths, nil)
		if err == nil && changed {
			err = fmt.Errorf("it has some of them: %w", ErrNeeded)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", sn.Name(), err)
		}
	}
	return nil
}

func (t *trace) checkMove(ctx context.Context, after *repository.Repository, session *repository.Session, m Move) error {
	from, err := t.repo.LoadSnapshot(ctx, m.From)
	if err != nil {
		return err
	}
	c := t.newCutter(t.repo, session)
	left, _, err := c.snapshot(ctx, from, t.paths, t.Notes)
	if err != nil || left == nil && m.To.IsZero() {
		return err
	}

	to, err := after.LoadSnapshot(ctx, m.To)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrNeeded, err)
	}
	if left == nil || to.Tree != *left {
		return fmt.Errorf("%s has not all that is to stay of %s: %w", to.Name(), from.Name(), ErrNeeded)
	}
	for _, id := range c.saved {
		if _, err := after.LoadTree(ctx, id); err != nil {
			return fmt.Errorf("what replaces %s cannot be read: %w: %w", from.Name(), err, ErrNeeded)
		}
	}
	return nil
}

// dropLeftovers removes the surplus files that need not stay, and takes them off the plan. If the snapshots that are about to go need
// one of them, all stay in the plan: it may never be carried out.
func (t *trace) dropLeftovers(ctx context.Context, p *Plan) error {
	leftovers := slices.DeleteFunc(slices.Clone(p.Surplus), t.Stays)
	if len(leftovers) == 0 {
		return nil
	}
	_, err := t.without(ctx, leftovers, func(b repository.PackedBlob) bool { return t.keeps(b) || t.useOf(b)&removed != 0 })
	if errors.Is(err, ErrNeeded) {
		return ctx.Err()
	}
	if err != nil {
		return err
	}

	for _, name := range slices.Backward(leftovers) { // snapshots, index, data: what names a file must not outlive it
		if err := t.Files.Remove(ctx, name); err != nil {
			return err
		}
	}
	p.Surplus = slices.DeleteFunc(p.Surplus, func(name chunkstore.Name) bool { return !t.Stays(name) })
	return nil
}
