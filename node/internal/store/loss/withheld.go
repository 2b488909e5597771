package loss

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"dengbei/chunkstore"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/internal/store/volumes"
	"dengbei/registry/registrypb"
)

// isWithheld reports whether a file stays lost when it turns up, because it may have destroyed content.
func (r *round) isWithheld(name string) bool {
	_, inSet := r.files[name]
	return r.withheld[name] && (inSet && r.declared[name] || !r.isKnown(name))
}

// isExhausted reports whether a withheld file has given all that the repository, as it is now, needs of it.
func (r *round) isExhausted(name string) bool {
	return r.isWithheld(name) && r.exhausted[name] == digestOf(r.head)
}

// findReturned notes the withheld files that are here and sound, however they came.
func (r *round) findReturned(ctx context.Context) error {
	r.found = slices.DeleteFunc(r.found, r.isWithheld)

	for _, name := range slices.Sorted(maps.Keys(r.withheld)) {
		if !r.isWithheld(name) {
			continue
		}
		if _, ok, err := (filestore.RepairingStore{Store: r.store}).Has(ctx, name); err != nil || ctx.Err() != nil {
			return errors.Join(err, ctx.Err())
		} else if ok {
			r.returned = append(r.returned, name)
		}
	}
	return nil
}

// mayGain reports whether the returned files may have blobs that the repository needs.
func (r *round) mayGain() bool {
	return slices.ContainsFunc(r.returned, func(name string) bool { return r.changesFiles() || !r.isExhausted(name) })
}

// isUsable reports whether the repository is read with a file.
func (r *round) isUsable(name string) bool {
	_, inSet := r.files[name]
	_, returned := slices.BinarySearch(r.returned, name)
	return inSet && !returned
}

// salvageReturned copies what the kept records need out of the returned files, and adds the copies to the set.
func (r *round) salvageReturned(ctx context.Context) error {
	if !r.mayGain() {
		return nil
	}
	names, err := r.Repositories.SalvageOthers(ctx, r.id, r.store.Files, r.base, func(n chunkstore.Name) bool { return r.isUsable(n.String()) })
	if err != nil {
		return err
	}

	for _, name := range names {
		if r.files[name.String()], err = describe(ctx, r.store, name.String()); err != nil {
			return err
		}
	}
	return nil
}

// dropReturned deletes the returned files, once what they gave is registered. Packs stay while a record is lost and not given up: its
// directories may come with the next carrier.
func (r *round) dropReturned(ctx context.Context, c *registrypb.DeclareLoss) error {
	if len(r.returned) == 0 {
		return nil
	}
	if c.GetManifest() != nil {
		r.head = c.GetManifest()
	}
	for _, name := range r.returned {
		r.exhausted[name] = digestOf(r.head)
	}

	lost, err := r.lostRecords()
	if err != nil {
		return err
	}
	awaited := slices.ContainsFunc(lost, func(rec *registrypb.Record) bool { return rec.GetGivenUpAtMillis() == 0 })
	surplus := slices.DeleteFunc(slices.Clone(r.returned), func(name string) bool { return awaited && !strings.HasPrefix(name, "index/") })
	if len(surplus) == 0 {
		return nil
	}

	return r.Storage.Exclusive(ctx, r.id, func(func(*registrypb.Command) error) error {
		if err := r.requireSameHead(); err != nil {
			return err
		}
		for _, text := range surplus {
			name, err := chunkstore.ParseName(text)
			if err != nil {
				return err
			}
			if err := volumes.IgnoreLock(r.store.Files.Erase(ctx, name)); err != nil {
				return err
			}
		}
		return nil
	})
}
