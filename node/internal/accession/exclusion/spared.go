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

// withoutSpared takes out of a blocked record's tags those that only items have which stay in the holdings. imported has the tag that
// was sealed for each of its items, if any was.
func (s *Service) withoutSpared(ctx context.Context, rec *registrypb.Record, tags, imported []Tag) ([]Tag, error) {
	state := s.c.Ledger.State()
	blocked, err := state.RecordBySeq(rec.GetSeq())
	if err != nil || len(blocked.GetContinuedBy()) == 0 {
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
		for _, f := range c.Item.Files {
			sum, _ := digest.Parse(f.SHA256) // the list was checked against its root
			own[spared] = append(own[spared], tagOfDigest(sum))
			files[spared] = append(files[spared], intake.File{Path: f.FullPath(), SizeBytes: f.SizeBytes, SHA256: sum})
		}
		return err
	})
	if itemlist.IsGone(err) { // a purge does not wait for that
		return tags, nil
	} else if err != nil {
		return nil, err
	}

	bag, err := s.c.Repositories.OpenBag(ctx, rec)
	if err != nil {
		return nil, err
	}
	if _, open, err := itemlist.Submitted(ctx, bag); err == nil { // else the members of no file are among the tags
		for _, spared := range []bool{true, false} {
			own[spared] = append(own[spared], memberTags(ctx, files[spared], open)...)
		}
	}

	isFree := map[Tag]bool{}
	for _, spared := range []bool{true, false} { // what a purged item has too stays excluded
		for _, tag := range own[spared] {
			isFree[tag] = spared
		}
	}
	return slices.DeleteFunc(tags, func(tag Tag) bool { return isFree[tag] }), ctx.Err()
}
