package recordinfo

import (
	"context"
	"maps"
	"slices"

	"dengbei/node/internal/holdings/visibility"
	"dengbei/node/internal/store/storage"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// FondsOf returns the fonds numbers of a record's items, with "" for those that state none. If its list cannot be read, it returns
// with the error those that were sealed at the registration, where [item.More] stands for further ones.
func (s *Reader) FondsOf(ctx context.Context, rec *registrypb.Record) ([]string, error) {
	found := map[string]bool{}
	err := s.c.Items.Each(ctx, rec, func(_ item.ID, it *item.Item) error {
		if !it.Accompanying {
			found[it.Fonds] = true
		}
		return nil
	})
	if err == nil {
		return slices.Sorted(maps.Keys(found)), nil
	}

	if sealed := s.Summary(ctx, rec); sealed != nil && len(sealed.Fonds) > 0 {
		return sealed.Fonds, err
	}
	return []string{""}, err
}

// MayHaveFonds returns a quick test that is false only for a record without items of these fonds. Its list has the last word.
func (s *Reader) MayHaveFonds(ctx context.Context, numbers ...string) func(*registrypb.Record) bool {
	if len(numbers) == 0 {
		return func(*registrypb.Record) bool { return false }
	}
	indexed, err := s.c.RecordsOfFonds(ctx, numbers)
	if err != nil { // an index that cannot be made, as on a full disk, must not stop restores
		return func(*registrypb.Record) bool { return true }
	}

	// An item that states no fonds is in that of its unit.
	hasFonds := func(unit string) bool {
		u, _ := s.c.Ledger.State().Unit(unit) // an archive that keeps records has no entry
		return slices.ContainsFunc(numbers, func(fonds string) bool { return visibility.FondsKey(fonds) == visibility.FondsKey(u.GetFonds()) })
	}
	return func(rec *registrypb.Record) bool {
		unindexed := !s.Keeps(rec) || storage.NotDestroyed(rec) != nil
		return unindexed || indexed(rec.GetSeq()) || hasFonds(rec.GetRegistrant()) || hasFonds(registry.CurrentUnit(rec))
	}
}
