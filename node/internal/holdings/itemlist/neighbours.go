package itemlist

import (
	"context"
	"errors"
	"path"
	"slices"
	"strings"

	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// Neighbours returns the items of other records that may have pages of a blocked or purged one, because a release up to 0.5 has divided
// their volume. While its list can be read, they are those of its volumes. That is stored, and holds after the purge. If the list was gone
// before, they are those of each unchecked volume that has a gap. With an error it returns what the readable lists show.
func (l *Lists) Neighbours(ctx context.Context, p *registrypb.Purge, candidates Candidates) ([]VolumeItem, error) {
	rec, err := l.ledger.State().BehindBlock(p.GetBlock().GetSeq())
	if err != nil || rec.GetImport() == nil {
		return nil, err
	}
	old, err := l.oldImports(rec.GetAuthority())
	if err != nil || !slices.Contains(old, rec.GetSeq()) {
		return nil, err
	}

	if storage.NotDestroyed(rec) == nil && !registry.Lost(rec) {
		isClassified := func(ordinal int) bool { return len(p.GetClassified()) == 0 || hasOrdinal(p.GetClassified(), ordinal) }
		found, err := l.SplitVolumes(ctx, rec, isClassified, candidates)
		found = slices.DeleteFunc(found, func(it VolumeItem) bool { return it.Record == rec.GetSeq() })
		if err == nil {
			saveFinding(l, rec, foundNeighbours, found)
		}
		if len(found) > 0 || !errors.Is(err, errListLost) {
			return found, err
		}
	}

	if found, ok := loadFinding[[]VolumeItem](l, rec, foundNeighbours); ok {
		return found, nil
	}
	found, err := l.besideGaps(ctx, old)
	if err == nil {
		saveFinding(l, rec, foundNeighbours, found)
	}
	return found, err
}

// oldImports returns the positions of an authority's imports that a release up to 0.5 may have registered. A purged record does not say,
// so they are those before the first that is known to be later, and none if no record is known to be that old.
func (l *Lists) oldImports(authority string) ([]uint64, error) {
	var all []uint64
	state := l.ledger.State()
	if err := state.Imported(authority, 0, func(rec *registrypb.Record) bool { all = append(all, rec.GetSeq()); return true }); err != nil {
		return nil, err
	}

	known := false
	for i, seq := range all {
		rec, err := state.BehindBlock(seq)
		if err != nil {
			return nil, err
		}
		hidden, unopened := l.keys.OpenHidden(rec.GetContent().GetSealed())
		if hidden.Fields[keyring.SealedByItem] == keyring.TermsWithoutCodes {
			all = all[:i]
			break
		}
		known = known || unopened == nil
	}

	if !known {
		return nil, nil
	}
	return all, nil
}

// besideGaps returns the items in force of the unchecked volumes of some records that lack an item.
func (l *Lists) besideGaps(ctx context.Context, records []uint64) (_ []VolumeItem, failed error) {
	var parts volumeParts
	for _, seq := range records {
		rec, err := l.ledger.State().RecordBySeq(seq)
		if err == nil && registry.MayHaveItemsInForce(rec) {
			err = parts.collect(ctx, l, rec, func(p volumePart) bool { return p.inForce })
		}
		if isGone := errors.Is(err, rpc.ErrLost) && !errors.Is(err, rpc.ErrVolume); !isGone { // a lost list only leaves more gaps
			failed = errors.Join(failed, err)
		}
	}
	if failed != nil { // a list that is only away would leave gaps too, and officers would have to answer for them
		return nil, failed
	}

	var all pagedItems
	for _, paged := range parts.byKey {
		all = append(all, paged...)
	}
	return parts.inForce(all.besideGaps()), nil
}

// besideGaps returns the ordinals in each unchecked volume that lacks pages before one of its items. A mark stands on the first page of
// its document, so an item that is missing at the end of a volume has left nothing of that document in the others.
func (all pagedItems) besideGaps() (ordinals []int) {
	slices.SortFunc(all, func(a, b pagedItem) int { return a.Ordinal - b.Ordinal })
	siblings := map[[2]string]int{}
	volumeOf := func(p pagedItem) [2]string { return [2]string{p.volume, strings.TrimRight(p.code, "0123456789")} }
	for _, p := range all {
		siblings[volumeOf(p)]++
	}

	for _, volume := range all.volumes() {
		hasOwnFolder := len(volume) == 1 && siblings[volumeOf(volume[0])] > 1
		if hasOwnFolder || !slices.ContainsFunc(volume, pagedItem.wasGivenPages) || !volume.hasGap() || volume.rangesChecked() {
			continue
		}
		for _, p := range volume {
			ordinals = append(ordinals, p.Ordinal)
		}
	}
	return ordinals
}

var scanExtensions = []string{".jpg", ".jpeg", ".jp2", ".png", ".bmp", ".gif", ".tif", ".tiff"}

// wasGivenPages is false for an item whose files are its own by their names, or that has one document for all its pages.
func (p pagedItem) wasGivenPages() bool {
	isScan := slices.Contains(scanExtensions, strings.ToLower(path.Ext(p.file)))
	return !p.named && (isScan || p.Last > p.First)
}

func (all pagedItems) hasGap() bool {
	next := 1
	for _, p := range slices.SortedFunc(slices.Values(all), func(a, b pagedItem) int { return a.First - b.First }) {
		if p.First > next {
			return true
		}
		next = max(next, p.Last+1)
	}
	return false
}
