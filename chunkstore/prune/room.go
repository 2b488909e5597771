package prune

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"dengbei/chunkstore"
	"dengbei/chunkstore/repository"
)

// maxRoomRounds bounds how often room is made: another program may take it each time.
const maxRoomRounds = 8

// runOnFullDisk makes room and prunes, in turn, until the index can be written. Repacking needs the most room and comes last.
// removed is what the run has removed so far.
func runOnFullDisk(ctx context.Context, repo *repository.Repository, o Options, removed Amount) (report Report, err error) {
	plain := o
	plain.Repack = nil
	step := func(o Options, do func(*pruner) error) {
		p := newPruner(repo, o)
		err = do(p)
		removed.Packs += p.report.Removed.Packs
		removed.Bytes += p.report.Removed.Bytes
		report = p.report
		report.Removed = removed
	}
	for round := range maxRoomRounds {
		before := removed
		if step(plain, func(p *pruner) error { return p.makeRoom(ctx) }); err != nil {
			return report, err
		}
		stuck := removed == before && round > 0
		if step(plain, func(p *pruner) error { return p.run(ctx) }); !errors.Is(err, chunkstore.ErrFull) || stuck {
			break
		}
	}
	if err == nil && o.Repack != nil {
		step(o, func(p *pruner) error { return p.run(ctx) })
	}
	return report, err
}

// makeRoom removes packs that nothing needs without writing first. It never leaves the index naming a removed pack as in use:
// a later backup would count on its content.
func (p *pruner) makeRoom(ctx context.Context) error {
	snapshots, err := p.newSnapshots(ctx)
	if err != nil {
		return err
	}
	if err := p.look(ctx, snapshots); err != nil {
		return err
	}
	p.decide(false)
	free := p.survey.with(remove)
	byFile := make([][]*pack, len(p.survey.index)) // unneeded packs, by the only index file that lists them
	if p.options.NoGrace && p.options.Phase != MarkOnly {
		for _, k := range p.survey.with(mark) {
			if !k.listed {
				free = append(free, k)
			} else if !p.survey.index[k.file].again {
				byFile[k.file] = append(byFile[k.file], k)
			}
		}
	}
	if len(free) > 0 {
		return p.removePacks(ctx, free)
	}
	best, most := -1, int64(0)
	for i, packs := range byFile {
		var bytes int64
		for _, k := range packs {
			bytes += k.size
		}
		if bytes > most {
			best, most = i, bytes
		}
	}
	if best < 0 {
		return nil
	}
	return p.removeListed(ctx, p.survey.index[best].name, byFile[best])
}

// removeListed removes an index file and those of its packs that nothing needs, and then writes what else the file said.
func (p *pruner) removeListed(ctx context.Context, index chunkstore.Name, unneeded []*pack) error {
	f, err := p.repo.LoadIndexFile(ctx, index)
	if err != nil {
		return fmt.Errorf("read index: %w", err)
	}
	rest := repository.IndexFile{PacksToDelete: f.PacksToDelete}
	rest.Packs = slices.DeleteFunc(f.Packs, func(x repository.IndexedPack) bool { return slices.Contains(unneeded, p.survey.find(x.ID)) })
	ctx = context.WithoutCancel(ctx) // half of this would leave needed packs without an index
	if err = p.repo.Files().Remove(ctx, index); err == nil {
		err = p.removePacks(ctx, unneeded)
	}
	if err == nil && len(rest.Packs)+len(rest.PacksToDelete) > 0 {
		_, err = p.repo.SaveIndexFile(ctx, &rest)
	}
	if err != nil {
		return fmt.Errorf("replace %s: %w; no data is lost, but run repair index before anything else", index, err)
	}
	return nil
}

func (p *pruner) removePacks(ctx context.Context, packs []*pack) error {
	for i, k := range packs {
		p.options.Progress(Progress{"removing packs", int64(i), int64(len(packs))})
		if err := p.repo.Files().Remove(ctx, k.name()); err != nil {
			return err
		}
		p.report.Removed.add(k.size)
		k.action = drop
	}
	return nil
}
