package importer

import (
	"context"
	"maps"
	"slices"

	"dengbei/node/internal/accession/importplan"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/registry/item"
)

// SourceOf returns what the batches of all imports of one folder and its catalogues have in common; "" for any other batch.
func SourceOf(batch string) string {
	id, _ := recordinfo.ImportOf(batch)
	return sourceOf(id)
}

// EarlierRecords returns the positions of the records that may have had some of the items: by their keys, rows or first files,
// or by the word of officers.
func (s *Service) EarlierRecords(ctx context.Context, items []*item.Item) ([]uint64, error) {
	if err := s.index.catchUpFor(ctx); err != nil {
		return nil, err
	}
	exclusions, err := s.c.Exclusions.View()
	if err != nil {
		return nil, err
	}

	found := map[uint64]bool{}
	for _, it := range items {
		indexed, err := s.index.recordsLike(it)
		if err != nil {
			return nil, err
		}
		purged, err := exclusions.PurgedWith(it) // an index that was made again does not know these
		if err != nil {
			return nil, err
		}
		said, err := s.recordsAnsweredFor(it)
		if err != nil {
			return nil, err
		}
		for _, seq := range slices.Concat(indexed, purged, said) {
			found[seq] = true
		}
	}
	return slices.Sorted(maps.Keys(found)), nil
}

func (x *index) recordsLike(it *item.Item) (seqs []uint64, _ error) {
	key, _ := importplan.Identify(it)
	keys, err := x.withOwnKey(key)
	if err != nil {
		return nil, err
	}
	for _, key := range keys {
		if e, err := x.find(key); err != nil {
			return nil, err
		} else if e.ordinal > 0 {
			seqs = append(seqs, e.seq)
		}
	}

	_, traits := importplan.TraitsOf(&item.Item{Metadata: it.Metadata, Files: it.Files[:min(len(it.Files), 1)]})
	for _, trait := range traits {
		alike, err := x.alike(trait)
		if err != nil {
			return nil, err
		}
		for _, a := range alike {
			seqs = append(seqs, a.seq)
		}
	}
	return seqs, nil
}

// withOwnKey returns a key, and that of the item whose alias it is. After a start, a record may be registered before any import runs.
func (x *index) withOwnKey(key importplan.Key) (keys []importplan.Key, err error) {
	err = x.use(func() (err error) {
		if x.aliases == nil {
			err = x.loadAliases()
		}
		if own, isAlias := x.aliases[key]; isAlias {
			keys = append(keys, own)
		}
		return err
	})
	return append(keys, key), err
}
