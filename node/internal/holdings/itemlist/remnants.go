package itemlist

import (
	"cmp"
	"context"
	"slices"

	"dengbei/node/internal/store/storedbag"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// RemnantFiles returns by path in the bag the stored files of those items of a record whose newest versions are destroyed. No order
// could take them, or none did up to release 0.6, and nothing gives them out. A file that an item in force has too is not among them.
func (l *Lists) RemnantFiles(ctx context.Context, rec *registrypb.Record) (map[string]bool, error) {
	lineage := l.ledger.State().Lineage()
	remnants := lineage.Remnants(rec)
	if err := lineage.Err(); err != nil || len(remnants) == 0 {
		return nil, err
	}

	files, needed := map[string]bool{}, []string(nil)
	err := l.EachCurrent(ctx, rec, func(c *Current) error {
		_, isRemnant := slices.BinarySearch(remnants, c.ID.Ordinal)
		for _, f := range c.Item.Files {
			if path := storedbag.PayloadDir + intake.StoredPath(cmp.Or(f.Container, f.Path)); isRemnant {
				files[path] = true
			} else if c.InForce() {
				needed = append(needed, path)
			}
		}
		return nil
	})

	for _, path := range needed {
		delete(files, path)
	}
	return files, err
}
