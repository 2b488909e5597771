package itemlist

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"path"
	"slices"
	"strings"

	"dengbei/node/internal/store/storage"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// Releases up to 0.5 divided an unchecked volume by year, term and size. So a document of one record may go on in the items of another.

// VolumeKey is what the items of a volume share, in whichever records they are.
type VolumeKey struct {
	Folder, Volume string
	CodePrefix     string // only of items that state no volume
}

// VolumeItem is an item of a volume.
type VolumeItem struct {
	Record  uint64 `json:"record"`
	Ordinal int    `json:"ordinal"`
	File    string `json:"-"` // its first; what is stored names no file
}

// Candidates returns the positions of the records that may have a part of a volume.
type Candidates func(VolumeKey) ([]uint64, error)

func volumeKeyOf(it *item.Item) VolumeKey {
	k := VolumeKey{Folder: path.Dir(it.Files[0].FullPath()), Volume: it.Volume}
	if k.Volume == "" {
		k.CodePrefix = strings.TrimRight(it.Code, "0123456789")
	}
	return k
}

// volumeParts collects the items of volumes from several records.
type volumeParts struct {
	items []volumePart
	byKey map[VolumeKey]pagedItems // their ordinals are places in items
}

type volumePart struct {
	VolumeItem
	key     VolumeKey
	inForce bool
}

// collect adds those items of a record that have files and are wanted.
func (v *volumeParts) collect(ctx context.Context, l *Lists, rec *registrypb.Record, wanted func(volumePart) bool) error {
	if v.byKey == nil {
		v.byKey = map[VolumeKey]pagedItems{}
	}
	return l.EachRegistered(ctx, rec, func(id item.ID, it *item.Item) error {
		if len(it.Files) == 0 {
			return nil
		}

		part := volumePart{VolumeItem{rec.GetSeq(), id.Ordinal, it.Files[0].FullPath()}, volumeKeyOf(it), registry.ItemInForce(rec, id.Ordinal)}
		if wanted(part) {
			paged := v.byKey[part.key]
			paged.add(len(v.items), it)
			v.byKey[part.key], v.items = paged, append(v.items, part)
		}
		return nil
	})
}

// inForce returns those among some places, in the order of the log.
func (v *volumeParts) inForce(places []int) (items []VolumeItem) {
	for _, at := range places {
		if v.items[at].inForce {
			items = append(items, v.items[at].VolumeItem)
		}
	}
	slices.SortFunc(items, func(a, b VolumeItem) int {
		return cmp.Or(cmp.Compare(a.Record, b.Record), cmp.Compare(a.Ordinal, b.Ordinal))
	})
	return items
}

// SplitVolumes returns the items in force of each unchecked volume that has a marked item of a record, and lies in other records too.
// The record may be cancelled. With an error it returns what the readable lists show.
func (l *Lists) SplitVolumes(ctx context.Context, rec *registrypb.Record, isMarked func(ordinal int) bool, candidates Candidates) ([]VolumeItem, error) {
	if rec.GetImport() == nil || storage.NotDestroyed(rec) != nil {
		return nil, nil
	}
	var parts volumeParts
	if err := parts.collect(ctx, l, rec, func(volumePart) bool { return true }); err != nil {
		return nil, err
	}

	own, keys := len(parts.items), map[VolumeKey]bool{}
	for _, p := range parts.items {
		if isMarked(p.Ordinal) && len(parts.byKey[p.key]) > 0 {
			keys[p.key] = true
		}
	}
	failed := parts.collectOthers(ctx, l, rec, keys, candidates)

	// An item that was cancelled and imported again is searched again, and answers for its new volume itself.
	elsewhere := map[string]bool{}
	for _, p := range parts.items[own:] {
		elsewhere[p.File] = true
	}
	hasMark := func(at int) bool {
		p := parts.items[at]
		isBack := !p.inForce && elsewhere[p.File]
		return at < own && isMarked(p.Ordinal) && !isBack
	}

	var found []int
	for key := range keys {
		for _, places := range parts.byKey[key].unchecked() {
			if slices.ContainsFunc(places, hasMark) && slices.Max(places) >= own {
				found = append(found, places...)
			}
		}
	}
	return parts.inForce(found), failed
}

// collectOthers adds the items in force that the other imports of a record's authority have of some volumes.
func (v *volumeParts) collectOthers(ctx context.Context, l *Lists, rec *registrypb.Record, keys map[VolumeKey]bool, candidates Candidates) (failed error) {
	others := map[uint64]bool{}
	for key := range keys {
		records, err := candidates(key)
		for _, seq := range records {
			others[seq] = true
		}
		failed = errors.Join(failed, err)
	}
	delete(others, rec.GetSeq())

	for _, seq := range slices.Sorted(maps.Keys(others)) {
		other, err := l.ledger.State().RecordBySeq(seq)
		if err == nil && other.GetAuthority() == rec.GetAuthority() && other.GetImport() != nil && registry.MayHaveItemsInForce(other) {
			err = v.collect(ctx, l, other, func(p volumePart) bool { return p.inForce && keys[p.key] })
		}
		failed = errors.Join(failed, err)
	}
	return failed
}
