package exclusion

import (
	"context"
	"slices"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/accession/importplan"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// withoutSpared takes out of a blocked record's tags those that only items have which stay in the holdings, and the files of the
// harmless ones. imported has the tag that was sealed for each of its items, if any was.
func (s *Service) withoutSpared(ctx context.Context, rec *registrypb.Record, tags, imported []Tag, harmless []uint32) ([]Tag, error) {
	state := s.c.Ledger.State()
	blocked, err := state.RecordBySeq(rec.GetSeq())
	if err != nil || len(blocked.GetContinuedBy())+len(harmless) == 0 {
		return tags, err
	}

	own, files := map[bool][]Tag{}, map[bool][]intake.File{} // by whether their items are spared
	err = s.c.Lists.EachCurrent(ctx, rec, func(c *itemlist.Current) error {
		_, spared, err := state.Spared(registry.Version{Record: blocked, Ordinal: c.ID.Ordinal})
		if c.ID.Ordinal <= len(imported) {
			own[spared] = append(own[spared], imported[c.ID.Ordinal-1])
		}
		for _, code := range []string{c.Registered().Code, c.Item.Code} {
			if key, _ := importplan.Identify(&item.Item{Code: code}); code != "" {
				own[spared] = append(own[spared], TagOf(key))
			}
		}

		isFree := spared || slices.Contains(harmless, uint32(c.ID.Ordinal))
		for _, f := range filesOf(c.Item) {
			own[isFree] = append(own[isFree], tagOfDigest(f.SHA256))
			files[isFree] = append(files[isFree], f)
		}
		return err
	})
	if itemlist.IsGone(err) { // a purge does not wait for that
		return tags, nil
	} else if err != nil {
		return nil, err
	}

	membersOf, err := s.membersIn(ctx, rec)
	if err != nil {
		return nil, err
	}
	for _, spared := range []bool{true, false} {
		own[spared] = append(own[spared], membersOf(files[spared])...)
	}

	isFree := map[Tag]bool{}
	for _, spared := range []bool{true, false} { // what a purged item has too stays excluded
		for _, tag := range own[spared] {
			isFree[tag] = spared
		}
	}
	return slices.DeleteFunc(tags, func(tag Tag) bool { return isFree[tag] }), ctx.Err()
}

func filesOf(it *item.Item) (files []intake.File) {
	for _, f := range it.Files {
		sum, _ := digest.Parse(f.SHA256) // the list was checked against its root
		files = append(files, intake.File{Path: f.FullPath(), SizeBytes: f.SizeBytes, SHA256: sum})
	}
	return files
}

// membersIn returns a function that gives the tags of the members of some files of a record, as far as these can be read.
func (s *Service) membersIn(ctx context.Context, rec *registrypb.Record) (func([]intake.File) []Tag, error) {
	bag, err := s.c.Repositories.OpenBag(ctx, rec)
	if err != nil {
		return nil, err
	}
	_, open, err := itemlist.Submitted(ctx, bag)
	if err != nil { // a purge does not wait for that
		return func([]intake.File) []Tag { return nil }, nil
	}
	return func(files []intake.File) []Tag { return memberTags(ctx, files, open) }, nil
}
