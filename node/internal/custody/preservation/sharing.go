package preservation

import (
	"context"
	"slices"
	"strings"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/custody/whereabouts"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/store/snapshotpath"
	"dengbei/node/internal/store/storedbag"
	"dengbei/node/internal/trust/keyring"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// Sealed fields of a disposal's order; their values are separated by spaces.
const (
	hiddenSharing    = whereabouts.SealedKeptBy
	hiddenUnsearched = whereabouts.SealedUnsearched
	hiddenConverted  = "converted"
	hiddenVersions   = "versions"
)

// How many records an order names that have the same files, or other formats of them. Of the rest it names the repositories.
const maxSharing, maxConverted = 1000, 500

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
	var converted []string
	for _, rec := range losing {
		others, err := d.otherFormats(ctx, rec)
		if err != nil || len(converted)+len(others) > maxConverted {
			unsearched = append(unsearched, rec.GetRepository())
		}
		converted = append(converted, others[:min(len(others), maxConverted-len(converted))]...)
	}
	versions, err := d.stayingVersions(ctx)
	if err != nil {
		return err
	}
	hidden, err := s.keys.OpenHidden(d.Order.GetSealed())
	if err != nil {
		return err
	}
	hidden.Fields[hiddenVersions] = strings.Join(versions, " ")
	hidden.Fields[hiddenSharing] = strings.Join(numbers, " ")
	hidden.Fields[hiddenConverted] = strings.Join(slices.Compact(slices.Sorted(slices.Values(converted))), " ")
	hidden.Fields[hiddenUnsearched] = strings.Join(slices.Compact(slices.Sorted(slices.Values(append(unsearched, unlisted...)))), " ")
	d.Order.Sealed, err = s.keys.SealHidden(s.ledger.State(), hidden)
	return err
}

// otherFormats returns the conversions of what a record loses, and its original, as far as they stay.
func (d *Destruction) otherFormats(ctx context.Context, rec *registrypb.Record) (numbers []string, _ error) {
	s := d.Service
	rows, err := s.records.ConversionsOf(ctx, rec)
	if err != nil {
		return nil, err
	}
	for _, row := range rows {
		conversion, err := s.ledger.State().RecordBySeq(row.Seq)
		if err != nil {
			return nil, err
		}
		o, _ := s.lists.Original(conversion) // one that cannot be opened may be of any item
		cut := func(x *registrypb.AppraisedItems) bool {
			return x.GetSeq() == rec.GetSeq() && slices.Contains(registry.ItemsToDestroy(rec, x), uint32(o.Converted))
		}
		if o.Converted == 0 || d.takesWhole(rec) || slices.ContainsFunc(d.Items, cut) {
			numbers = append(numbers, row.Number)
		}
	}
	if hidden, err := s.keys.OpenRecord(rec); err == nil && hidden.Fields[keyring.SealedConverts] != "" {
		numbers = append(numbers, hidden.Fields[keyring.SealedConverts])
	}
	return slices.DeleteFunc(numbers, func(number string) bool {
		other, err := s.ledger.State().RecordByNumber(number)
		return err == nil && (recordinfo.StandingOf(other).Gone() || d.takesWhole(other))
	}), nil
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
	bag := snapshotpath.BagOf(rec) + "/" + storedbag.PayloadDir
	return d.Service.lists.EachRegistered(ctx, rec, func(id item.ID, it *item.Item) error {
		for _, f := range it.Files {
			cut := slices.ContainsFunc(d.cuts, func(c itemCut) bool { _, ok := slices.BinarySearch(c.paths, bag+intake.StoredPath(f.Path)); return ok })
			if sum, err := digest.Parse(digest.SHA256.String() + ":" + f.SHA256); err == nil && cut == taken && registry.ItemDestroyedAt(rec, id.Ordinal) == 0 {
				visit(sum)
			}
		}
		return nil
	})
}
