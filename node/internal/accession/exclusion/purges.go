package exclusion

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/accession/importplan"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/internal/store/storage"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

func purgeEntry(seq uint64) *entry {
	return &entry{subject: fmt.Sprint("record ", seq), note: &registrypb.Exclusion{Reason: registrypb.Exclusion_PURGED, Record: seq}}
}

func itemEntry(seq uint64, ordinal uint32) *entry {
	e := purgeEntry(seq)
	e.subject, e.note.File = fmt.Sprint(e.subject, " item ", ordinal), ordinal
	return e
}

// Covers reports whether all items of a purged record are recognised. If not, only the group of an imported one is known.
func (v *View) Covers(rec *registrypb.Record) (bool, error) {
	x, err := v.registered(purgeEntry(rec.GetSeq()))
	return x.GetComplete(), err
}

// PurgedWith returns the positions of the purged records that had the code or the first file of an item.
func (v *View) PurgedWith(it *item.Item) (seqs []uint64, _ error) {
	registered := &View{s: v.s, keys: v.keys} // a record that is only blocked still has its items
	key, _ := importplan.Identify(it)
	all, err := registered.OfItem(key, it.Code)
	if err != nil {
		return nil, err
	}

	if len(it.Files) > 0 {
		sum, _ := digest.Parse(it.Files[0].SHA256) // without one it matches nothing
		for _, t := range fileTags([]digest.Digest{sum}) {
			byFile, err := v.registeredWith(t)
			if err != nil {
				return nil, err
			}
			all = append(all, byFile...)
		}
	}

	for _, x := range all {
		if x.GetReason() == registrypb.Exclusion_PURGED {
			seqs = append(seqs, x.GetRecord())
		}
	}
	return seqs, nil
}

// ExcludeRecord registers the codes and files of a blocked record before its purge makes them unreadable. harmless are the ordinals of
// items that go with it, although nothing is known against them.
func (s *Service) ExcludeRecord(ctx context.Context, rec *registrypb.Record, p *registrypb.Purge, harmless []uint32) error {
	v, err := s.View()
	if err != nil {
		return err
	}
	if err := v.excludeItems(ctx, rec, slices.Concat(p.GetClassified(), harmless)); err != nil {
		return err
	}
	if covered, err := v.Covers(rec); covered || err != nil {
		return err
	}

	hidden, _ := s.c.Keys.OpenRecord(rec) // without its key it has no tags
	e, imported := purgeEntry(rec.GetSeq()), SealedTags(hidden)
	stored, err := s.storedTags(ctx, rec)
	switch {
	case err == nil:
		if e.tags, err = s.withoutSpared(ctx, rec, slices.Concat(stored, imported), imported, harmless); err != nil {
			return err
		}
		e.note.Complete = true
	case isGone(rec, err):
		e.tags, e.note.Complete = imported, len(imported) > 0
		if err := s.addCatalogued(ctx, e); err != nil {
			return err
		}
	default:
		return err
	}
	return s.register(ctx, e)
}

// excludeItems registers the files of those of some items that have no exclusion of their own yet.
func (v *View) excludeItems(ctx context.Context, rec *registrypb.Record, ordinals []uint32) error {
	var missing []uint32
	for _, ordinal := range ordinals {
		if x, err := v.registered(itemEntry(rec.GetSeq(), ordinal)); err != nil {
			return err
		} else if x == nil {
			missing = append(missing, ordinal)
		}
	}

	entries, err := v.s.itemEntries(ctx, rec, missing, true)
	if err != nil && !isGone(rec, err) { // else the exclusion of the record has what is known of them
		return err
	}
	return v.s.register(ctx, entries...)
}

// isGone reports whether reading a record has failed for good.
func isGone(rec *registrypb.Record, err error) bool {
	return storage.NotDestroyed(rec) != nil || itemlist.IsGone(err) || errors.Is(filestore.Unreadable(err), rpc.ErrLost)
}

func (s *Service) storedTags(ctx context.Context, rec *registrypb.Record) ([]Tag, error) {
	files, err := s.c.Files.FilesOf(ctx, rec)
	if err != nil {
		return nil, err
	}
	bag, err := s.c.Repositories.OpenBag(ctx, rec)
	if err != nil {
		return nil, err
	}
	codes, err := bag.Codes(ctx, fournature.ArchivalCodes)
	if err == nil && (rec.GetCorrections() != 0 || rec.GetLinked()) { // a catalogue may have the corrected codes by now
		err = s.c.Lists.EachCurrent(ctx, rec, func(now *itemlist.Current) error {
			it := now.Item
			if it.Correction != nil && it.Code != "" {
				codes = append(codes, it.Code)
			}
			return nil
		})
	}

	tags := fileTags(files)
	if record, open, err := itemlist.Submitted(ctx, bag); err == nil { // a purge does not wait for content that cannot be read
		tags = append(tags, memberTags(ctx, record.Files, open)...)
	}
	for _, code := range codes {
		key, _ := importplan.Identify(&item.Item{Code: code})
		tags = append(tags, TagOf(key))
	}
	return tags, err
}

// addCatalogued adds the tags that the catalogue has kept of the files and codes of some records.
func (s *Service) addCatalogued(ctx context.Context, entries ...*entry) error {
	var seqs []uint64
	for _, e := range entries {
		seqs = append(seqs, e.note.GetRecord())
	}
	keys, err := s.c.Catalogue.FileKeys(ctx, seqs...)

	for _, e := range entries {
		for _, k := range keys[e.note.GetRecord()] {
			e.tags = append(e.tags, Tag(k))
		}
	}
	return err
}

// Job runs [Service.CatchUp].
func (s *Service) Job() job.Job {
	return job.Job{
		Name: "exclusions", Every: 5 * time.Second, Retry: job.Backoff{First: 5 * time.Second, Max: 5 * time.Minute},
		Failure: job.Warn("what was purged or confirmed as classified is not all in the registry yet"), Run: job.Plain(s.CatchUp),
	}
}

// CatchUp registers what only this node's files know: the items of purges that left no exclusion, and the files of refused deliveries.
// It also reads the records that were blocked since.
func (s *Service) CatchUp(ctx context.Context) error {
	s.catchingUp.Lock()
	defer s.catchingUp.Unlock()
	if recovering, err := s.c.Repositories.Recovering(); err != nil || recovering {
		return err
	}

	v, err := s.View()
	if err != nil {
		return err
	}
	return errors.Join(v.addEarlierPurges(ctx), s.registerRefusals(ctx), s.noteBlocks(ctx, true))
}

func (v *View) addEarlierPurges(ctx context.Context) error {
	s, state := v.s, v.s.c.Ledger.State()
	lacking, err := s.purges.Get(state, registry.PurgesRevision, "", v.purgedWithoutExclusion)
	if err != nil {
		return err
	}

	var entries []*entry
	for _, seq := range lacking {
		e := purgeEntry(seq)
		if x, err := v.registered(e); err != nil {
			return err
		} else if x != nil {
			continue
		}

		rec, err := state.RecordBySeq(seq)
		if err == nil && rec.GetImport() != nil {
			e.tags, e.note.Complete, err = s.c.ImportedItems(ctx, rec)
		}
		if err != nil {
			return err
		}
		entries = append(entries, e)
	}
	if len(entries) == 0 {
		return nil
	}

	if err := s.addCatalogued(ctx, entries...); err != nil {
		return err
	}
	return s.register(ctx, entries...)
}

// purgedWithoutExclusion returns positions of this centre's records. Those of a closed centre are known only to its own files.
func (v *View) purgedWithoutExclusion() (seqs []uint64, _ error) {
	purges, err := v.s.c.Ledger.State().Purges()
	for _, p := range purges {
		if p.GetPurgedAtMillis() == 0 || p.GetBlock().GetAuthority() != v.s.c.Centre {
			continue
		}

		x, err := v.registered(purgeEntry(p.GetBlock().GetSeq()))
		if err != nil {
			return nil, err
		}
		if x == nil {
			seqs = append(seqs, p.GetBlock().GetSeq())
		}
	}
	return seqs, err
}
