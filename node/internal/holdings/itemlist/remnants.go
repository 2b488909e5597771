package itemlist

import (
	"cmp"
	"context"
	"slices"

	"dengbei/node/internal/store/storedbag"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// Remnants is what a record stores of the items whose newest versions are destroyed. No order could take it, or none did up to
// release 0.6, and nothing gives it out.
type Remnants struct {
	// Files has the paths in the bag. A file that an item in force has too is not among them, but a container with another such member is.
	Files map[string]bool
	// Members are the files of items in force that lie in those containers, by the container's path in the bag.
	Members map[string][]item.File
}

// PathInBag returns that of a file, or of its container.
func PathInBag(f item.File) string {
	return storedbag.PayloadDir + intake.StoredPath(cmp.Or(f.Container, f.Path))
}

// Remnants returns those of a record.
func (l *Lists) Remnants(ctx context.Context, rec *registrypb.Record) (Remnants, error) {
	lineage := l.ledger.State().Lineage()
	ordinals := lineage.Remnants(rec)
	if err := lineage.Err(); err != nil || len(ordinals) == 0 {
		return Remnants{}, err
	}

	var destroyed, inForce []item.File
	isNeeded := map[string]bool{}
	err := l.EachCurrent(ctx, rec, func(c *Current) error {
		_, isRemnant := slices.BinarySearch(ordinals, c.ID.Ordinal)
		for _, f := range c.Item.Files {
			if isRemnant {
				destroyed = append(destroyed, f)
			} else if c.InForce() && !isNeeded[f.FullPath()] {
				inForce, isNeeded[f.FullPath()] = append(inForce, f), true
			}
		}
		return nil
	})

	x := Remnants{map[string]bool{}, map[string][]item.File{}}
	for _, f := range destroyed {
		if !isNeeded[f.FullPath()] {
			x.Files[PathInBag(f)] = true
		}
	}
	for _, f := range inForce {
		if path := PathInBag(f); x.Files[path] {
			x.Members[path] = append(x.Members[path], f)
		}
	}
	return x, err
}
