package exclusion

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// A purge can wait for weeks, so the files of a blocked record are kept out from its block on. The record is still stored then, and its
// block may end or name other items. Nothing is registered for it, and after a restart it is read again.

// blocks are the exclusions that follow from the blocks of records which are not purged yet.
type blocks struct {
	read sync.Map // *blockedFiles by [blockKey]
}

// blockKey changes with what a block covers.
type blockKey struct {
	seq   uint64
	terms string // empty once it has ended, or its record is purged
}

func keyOfBlock(p *registrypb.Purge) blockKey {
	key := blockKey{seq: p.GetBlock().GetSeq()}
	if p.GetUnblocking() == nil && p.GetPurgedAtMillis() == 0 {
		key.terms = fmt.Sprint(p.GetBlock().GetId(), p.GetClassified(), p.GetWhole())
	}
	return key
}

type blockedFiles struct {
	entries  []*entry // with sorted tags
	complete bool     // reading the record again would add nothing
}

// inForce returns the entries of the blocks that are still as they were read, and forgets the others.
func (b *blocks) inForce(state *registry.State) (entries []*entry) {
	for key, files := range b.read.Range {
		p, err := state.Purge(key.(blockKey).seq)
		if err == nil && keyOfBlock(p) != key {
			b.read.Delete(key)
		} else {
			entries = append(entries, files.(*blockedFiles).entries...)
		}
	}
	return entries
}

// noteBlocks reads the blocked records that it has not seen. Unpacking their files can take long, so only the job asks for members.
func (s *Service) noteBlocks(ctx context.Context, withMembers bool) error {
	state := s.c.Ledger.State()
	purges, err := state.Purges()
	for _, p := range purges {
		key := keyOfBlock(p)
		if key.terms == "" || state.CentreOf(p.GetBlock().GetAuthority()) != s.c.Centre {
			continue
		}
		known, isKnown := s.blocks.read.Load(key)
		if isKnown && (!withMembers || known.(*blockedFiles).complete) {
			continue
		}

		files, err := s.readBlocked(ctx, p, withMembers)
		if err != nil {
			return err
		}
		if !isKnown || files.complete {
			s.blocks.read.Store(key, files)
			s.revision.Add(1)
		}
	}
	return err
}

func (s *Service) readBlocked(ctx context.Context, p *registrypb.Purge, withMembers bool) (*blockedFiles, error) {
	rec, err := s.c.Ledger.State().BehindBlock(p.GetBlock().GetSeq())
	if err != nil {
		return nil, err
	}
	k, err := s.writingKey()
	if err != nil {
		return nil, err
	}

	// A record that cannot be read holds no delivery up. All files that the catalogue knows of it are kept out meanwhile.
	entries, unread := s.itemEntries(ctx, rec, p.GetClassified(), withMembers)
	if unread != nil || !registry.KeepsWork(p) {
		whole := purgeEntry(rec.GetSeq())
		var files []digest.Digest
		if unread == nil {
			files, unread = s.c.Files.FilesOf(ctx, rec)
		}
		whole.tags = fileTags(files)
		if err := s.addCatalogued(ctx, whole); err != nil {
			return nil, err
		}
		entries = append(entries, whole)
	}

	for _, e := range entries {
		e.note.Id, e.note.AtMillis = k.id(e, 0), p.GetBlockedAtMillis()
		slices.Sort(e.tags)
	}
	return &blockedFiles{entries: entries, complete: withMembers && (unread == nil || isGone(rec, unread))}, ctx.Err()
}

// itemEntries returns an entry for the files of each of some items of a blocked record, also for those that scans have replaced.
func (s *Service) itemEntries(ctx context.Context, rec *registrypb.Record, ordinals []uint32, withMembers bool) (entries []*entry, _ error) {
	if len(ordinals) == 0 {
		return nil, nil
	}
	membersOf := func([]intake.File) []Tag { return nil }
	if withMembers {
		var err error
		if membersOf, err = s.membersIn(ctx, rec); err != nil {
			return nil, err
		}
	}

	ordinals = slices.Sorted(slices.Values(ordinals))
	err := s.c.Lists.EachCurrent(ctx, rec, func(c *itemlist.Current) error {
		ordinal := uint32(c.ID.Ordinal)
		if _, meant := slices.BinarySearch(ordinals, ordinal); !meant {
			return nil
		}

		e := itemEntry(rec.GetSeq(), ordinal)
		files := slices.Compact(slices.Concat(filesOf(c.Registered()), filesOf(c.Item)))
		for _, f := range files {
			e.tags = append(e.tags, fileTags([]digest.Digest{f.SHA256})...)
		}
		e.tags = append(e.tags, membersOf(files)...)
		entries = append(entries, e)
		return ctx.Err()
	})
	return entries, err
}

// isOfOneItem reports an exclusion of the files of one item of a blocked or purged record. Its File is that item's ordinal.
func isOfOneItem(x *registrypb.Exclusion) bool {
	return x.GetReason() == registrypb.Exclusion_PURGED && x.GetFile() != 0
}

// isHarmless reports the exclusion of an item that its record's purge does not call classified. It counts once that item is named.
func (s *Service) isHarmless(x *registrypb.Exclusion) bool {
	if !isOfOneItem(x) {
		return false
	}
	p, _ := s.c.Ledger.State().Purge(x.GetRecord()) // in doubt it counts
	return registry.KeepsWork(p) && !slices.Contains(p.GetClassified(), x.GetFile())
}
