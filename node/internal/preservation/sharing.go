package preservation

import (
	"context"
	"slices"
	"strings"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/storage"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// Sealed fields of a disposal's order; their values are separated by spaces.
const (
	hiddenSharing    = "kept_by"
	hiddenUnsearched = "unsearched"
)

// maxSharing is how many records an order names. Of the rest it names the repositories.
const maxSharing = 1000

// sealSharing adds to the order which records keep a file that it destroys, and which repositories could not be searched.
func (d *Destruction) sealSharing(ctx context.Context, unsearched []string) error {
	s, files, losing := d.Service, map[digest.Digest]bool{}, slices.Clone(d.Records)
	for _, c := range d.cuts {
		losing = append(losing, c.record)
	}
	for _, rec := range losing {
		if d.eachFile(ctx, rec, true, func(sum digest.Digest) { files[sum] = true }) != nil {
			unsearched = append(unsearched, rec.GetRepository())
		}
	}
	delete(files, digest.Of(nil))
	seqs, unlisted, err := s.files.RegisteredWith(ctx, files, 10*maxSharing)
	if err != nil {
		return err
	}
	var numbers []string
	for _, seq := range seqs {
		rec, err := s.ledger.State().RecordBySeq(seq)
		if err != nil {
			return err
		}
		keeps := registry.StateOf(rec) != life.Destroyed && !d.takesWhole(rec)
		cut := slices.ContainsFunc(d.cuts, func(c itemCut) bool { return c.record.GetSeq() == seq })
		if keeps && (cut || len(registry.DestroyedItems(rec)) > 0) { // the catalogue also lists the files of destroyed items
			keeps = false
			err = d.eachFile(ctx, rec, false, func(sum digest.Digest) { keeps = keeps || files[sum] })
		}
		if err != nil || keeps && len(numbers) == maxSharing {
			unsearched = append(unsearched, rec.GetRepository())
		} else if keeps {
			numbers = append(numbers, rec.GetNumber())
		}
	}
	hidden, err := s.keys.OpenHidden(d.Order.GetSealed())
	if err != nil {
		return err
	}
	hidden.Fields[hiddenSharing] = strings.Join(numbers, " ")
	hidden.Fields[hiddenUnsearched] = strings.Join(slices.Compact(slices.Sorted(slices.Values(append(unsearched, unlisted...)))), " ")
	d.Order.Sealed, err = s.keys.SealHidden(s.ledger.State(), hidden)
	return err
}

func (d *Destruction) takesWhole(rec *registrypb.Record) bool {
	return slices.ContainsFunc(d.Records, func(r *registrypb.Record) bool { return r.GetSeq() == rec.GetSeq() })
}

// eachFile visits the files of a record that this destruction takes, or else those that stay.
func (d *Destruction) eachFile(ctx context.Context, rec *registrypb.Record, taken bool, visit func(digest.Digest)) error {
	if d.takesWhole(rec) {
		all, err := d.Service.files.FilesOf(ctx, rec)
		for _, sum := range all {
			visit(sum)
		}
		return err
	}
	bag := "/" + strings.Trim(rec.GetContent().GetPath(), "/") + "/" + storage.PayloadDir
	return d.Service.lists.Each(ctx, rec, func(id item.ID, it *item.Item) error {
		for _, f := range it.Files {
			cut := slices.ContainsFunc(d.cuts, func(c itemCut) bool { _, ok := slices.BinarySearch(c.paths, bag+intake.StoredPath(f.Path)); return ok })
			if sum, err := digest.Parse(digest.SHA256.String() + ":" + f.SHA256); err == nil && cut == taken && registry.ItemDestroyedAt(rec, id.Ordinal) == 0 {
				visit(sum)
			}
		}
		return nil
	})
}
