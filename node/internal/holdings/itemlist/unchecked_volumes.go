package itemlist

import (
	"context"
	"path"
	"slices"
	"strings"

	"dengbei/registry/item"
	"dengbei/registry/registrypb"
	"dengbei/registry/text/typed"
)

// UncheckedVolumes returns the ordinals of each volume whose pages an import may have given to the wrong items. It goes by the registered
// rows, and so counts a volume whose end only a total confirms, which may include covers. The result must not be changed.
func (l *Lists) UncheckedVolumes(ctx context.Context, rec *registrypb.Record) ([][]int, error) {
	if rec.GetImport() == nil {
		return nil, nil
	}
	root, _ := l.ledger.State().ItemRootOf(rec.GetSeq()) // without one, reading says why
	version := listVersion{root: string(root.GetRoot())}
	if known, ok := l.unchecked.get(version); ok {
		return known, nil
	}

	var all pagedItems
	err := l.EachRegistered(ctx, rec, func(id item.ID, it *item.Item) error {
		all.add(id.Ordinal, it)
		return nil
	})
	if err != nil {
		return nil, err
	}

	unchecked := all.unchecked()
	l.unchecked.put(version, unchecked)
	return unchecked, nil
}

// InUncheckedVolume reports whether [Lists.UncheckedVolumes] has an item, or cannot tell.
func (l *Lists) InUncheckedVolume(ctx context.Context, rec *registrypb.Record, ordinal int) bool {
	volumes, err := l.UncheckedVolumes(ctx, rec)
	return err != nil || slices.ContainsFunc(volumes, func(ordinals []int) bool { return slices.Contains(ordinals, ordinal) })
}

// pagedItem is an item with a page number in its volume.
type pagedItem struct {
	Holder
	stated       StatedPages
	volume, code string
	file         string // its first
	scans        int    // its files in the format of the first
	named        bool   // all its files have its code in their paths
}

type pagedItems []pagedItem

func (all *pagedItems) add(ordinal int, it *item.Item) {
	p := pagedItem{Holder: holderOf(ordinal, it), stated: statedPagesOf(it), volume: it.Volume, code: typed.CodeKey(it.Code), named: it.Code != ""}
	if p.stated.first == 0 && p.First == 0 || len(it.Files) == 0 {
		return
	}

	p.file, p.stated.volume = it.Files[0].FullPath(), 0
	for _, f := range it.Files {
		if p.named = p.named && strings.Contains(f.Path, it.Code); strings.EqualFold(path.Ext(f.Path), path.Ext(p.file)) {
			p.scans++
		}
	}
	if p.First == 0 {
		p.First, p.Last = p.stated.first, p.stated.first+p.scans-1
	}
	*all = append(*all, p)
}

func (all pagedItems) unchecked() (volumes [][]int) {
	for _, volume := range all.volumes() {
		var ordinals []int
		for _, p := range volume {
			ordinals = append(ordinals, p.Ordinal)
		}
		if volume.wasDivided() && !volume.rangesChecked() {
			volumes = append(volumes, ordinals)
		}
	}
	return volumes
}

// rangesChecked is [RangesChecked] for the items of one volume.
func (all pagedItems) rangesChecked() bool {
	holders, stated := Holders{}, map[int]StatedPages{}
	for _, p := range all {
		holders, stated[p.Ordinal] = append(holders, p.Holder), p.stated
	}
	return !all.restarts() && RangesChecked(holders, stated)
}

// volumes groups items by the document that they share, or else by the folder of their scans. Codes tell volumes in one folder apart.
func (all pagedItems) volumes() (volumes []pagedItems) {
	var scanned pagedItems
	for _, same := range all.groupBy(func(p pagedItem) string { return p.file }) {
		if slices.ContainsFunc(same, func(p pagedItem) bool { return p.First != same[0].First || p.scans == 1 && p.Last > p.First }) {
			volumes = append(volumes, same)
		} else {
			scanned = append(scanned, same...)
		}
	}

	for _, folder := range scanned.groupBy(func(p pagedItem) string { return path.Dir(p.file) + "\x00" + p.volume }) {
		if folder.restarts() {
			volumes = append(volumes, folder.groupBy(func(p pagedItem) string { return p.code[:strings.LastIndexByte(p.code, '-')+1] })...)
		} else {
			volumes = append(volumes, folder)
		}
	}
	return volumes
}

func (all pagedItems) groupBy(key func(pagedItem) string) (groups []pagedItems) {
	places := map[string]int{}
	for _, p := range all {
		at, ok := places[key(p)]
		if !ok {
			at, places[key(p)], groups = len(groups), len(groups), append(groups, nil)
		}
		groups[at] = append(groups[at], p)
	}
	return groups
}

// restarts reports items of several volumes: they begin on the same page, but with different files.
func (all pagedItems) restarts() bool {
	files := map[int]string{}
	for _, p := range all {
		if other, ok := files[p.First]; ok && other != p.file {
			return true
		}
		files[p.First] = p.file
	}
	return false
}

// wasDivided reports whether page numbers have decided whose a scan is. They have not if each item has files with its code, or one
// document for its several pages.
func (all pagedItems) wasDivided() bool {
	first, last := all[0].First, 0
	named, single := true, true
	for _, p := range all {
		first, last = min(first, p.First), max(last, p.First)
		named, single = named && p.named, single && p.Last == p.First
	}
	return len(all) > 1 && !named && (!single || last-first < len(all))
}
