package itemlist

import (
	"context"
	"errors"
	"path"
	"slices"
	"strings"

	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// VolumeKey is what the items of a volume share, in whichever records they are.
type VolumeKey struct {
	Folder, Volume string
	CodePrefix     string // only of items that state no volume
}

// VolumeItem is an item of a volume.
type VolumeItem struct {
	Record  uint64
	Ordinal int
	File    string // its first
}

func volumeKeyOf(it *item.Item) VolumeKey {
	k := VolumeKey{Folder: path.Dir(it.Files[0].FullPath()), Volume: it.Volume}
	if k.Volume == "" {
		k.CodePrefix = strings.TrimRight(it.Code, "0123456789")
	}
	return k
}

// SplitVolume returns the items in force of an item's volume, if that is unchecked and lies in several records. Releases up to 0.5
// divided such a volume by year, term and size. candidates returns the positions of the records that may have a part.
// With an error it returns what the readable lists show.
func (l *Lists) SplitVolume(ctx context.Context, rec *registrypb.Record, ordinal int, candidates func(VolumeKey) ([]uint64, error)) ([]VolumeItem, error) {
	var key VolumeKey
	var all pagedItems // their ordinals are places in items
	var items []VolumeItem
	collect := func(rec *registrypb.Record, wanted func(ordinal int, of VolumeKey) bool) error {
		if rec.GetImport() == nil || !registry.MayHaveItemsInForce(rec) {
			return nil
		}
		return l.EachRegistered(ctx, rec, func(id item.ID, it *item.Item) error {
			if len(it.Files) > 0 && registry.ItemInForce(rec, id.Ordinal) && wanted(id.Ordinal, volumeKeyOf(it)) {
				all.add(len(items), it)
				key, items = volumeKeyOf(it), append(items, VolumeItem{rec.GetSeq(), id.Ordinal, it.Files[0].FullPath()})
			}
			return nil
		})
	}
	if err := collect(rec, func(n int, _ VolumeKey) bool { return n == ordinal }); err != nil || len(all) == 0 {
		return nil, err
	}

	records, failed := candidates(key)
	for _, seq := range records {
		other, err := l.ledger.State().RecordBySeq(seq)
		if err == nil && other.GetAuthority() == rec.GetAuthority() {
			err = collect(other, func(n int, of VolumeKey) bool { return of == key && (seq != rec.GetSeq() || n != ordinal) })
		}
		failed = errors.Join(failed, err)
	}

	var volume []VolumeItem
	for _, places := range all.unchecked() {
		if slices.Contains(places, 0) && slices.ContainsFunc(places, func(at int) bool { return items[at].Record != rec.GetSeq() }) {
			for _, at := range places {
				volume = append(volume, items[at])
			}
		}
	}
	return volume, failed
}
