package recordinfo

import (
	"errors"
	"slices"

	"dengbei/node/internal/trust/keyring"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// Original says whose renditions the items of a record are: its new scans, or its conversions. A scan belongs to the newest version of
// its item, so those of one record can lead to several: see [Original.Parts].
type Original struct {
	Record *registrypb.Record // with the items, as if it were not blocked; nil for a record of no renditions
	Scans  bool
	ByUnit bool // a unit's conversion, which names no item

	// Files is the position of the record with the files that these show. For a conversion that may be a record of scans.
	Files     uint64
	Converted int // the ordinal in that record of what the centre has converted

	ordinals []uint32   // of the items: one for each scan, or the one that the centre has converted
	parts    []Original // of scans
}

// Parts returns one for each record that has some of the items. Its ordinals are 0 for the others.
func (o Original) Parts() []Original {
	if o.Record == nil || len(o.parts) > 0 {
		return o.parts
	}
	return []Original{o}
}

// For returns the part that has the item of a rendition.
func (o Original) For(rendition int) Original {
	for _, part := range o.parts {
		if part.Ordinal(rendition) != 0 {
			return part
		}
	}
	return o
}

// Ordinal returns that of the item which a rendition belongs to, or 0 if the registry does not tell.
func (o Original) Ordinal(rendition int) int {
	if !o.Scans {
		rendition = 1
	}
	if rendition < 1 || rendition > len(o.ordinals) {
		return 0
	}
	return int(o.ordinals[rendition-1])
}

// Ordinals returns those of all items that the registry names.
func (o Original) Ordinals() (all []int) {
	for _, ordinal := range o.ordinals {
		if ordinal != 0 {
			all = append(all, int(ordinal))
		}
	}
	return all
}

// OriginalOf reads no item list. A conversion whose sealed fields cannot be opened has no original.
func OriginalOf(state *registry.State, keys *keyring.Keys, rec *registrypb.Record) (Original, error) {
	if rec.GetScanOf() != nil {
		return originalOfScans(state, rec)
	}
	hidden, _ := keys.OpenHidden(rec.GetContent().GetSealed())
	if hidden.Fields[keyring.SealedConverts] == "" {
		return Original{}, nil
	}
	source, err := state.RecordByNumber(hidden.Fields[keyring.SealedConverts])
	if err != nil && !errors.Is(err, registry.ErrNotFound) {
		return Original{}, err
	}
	if err != nil || source.GetSeq() >= rec.GetSeq() || state.CentreOf(source.GetAuthority()) != state.CentreOf(rec.GetAuthority()) {
		return Original{}, nil
	}

	id, own := ConvertedItem(hidden.Fields[keyring.HiddenBatch])
	o, seq := Original{ByUnit: !own, Files: source.GetSeq(), Converted: id.Ordinal}, source.GetSeq()
	if source.GetScanOf() != nil {
		scanned, err := originalOfScans(state, source)
		if err != nil {
			return Original{}, err
		}
		part := scanned.For(id.Ordinal)
		seq, id.Ordinal = part.Record.GetSeq(), part.Ordinal(id.Ordinal)
	}
	o.ordinals = []uint32{uint32(id.Ordinal)}
	o.Record, err = state.BehindBlock(seq)
	return o, err
}

func originalOfScans(state *registry.State, rec *registrypb.Record) (Original, error) {
	lineage := state.Lineage()
	items := lineage.Scanned(registry.Version{Record: rec})
	if err := lineage.Err(); err != nil {
		return Original{}, err
	}

	var parts []Original
	for i, v := range items {
		at := slices.IndexFunc(parts, func(part Original) bool { return part.Record.GetSeq() == v.Record.GetSeq() })
		if at < 0 {
			original, err := state.BehindBlock(v.Record.GetSeq()) // the scans have their own block, which ends first
			if err != nil {
				return Original{}, err
			}
			at, parts = len(parts), append(parts, Original{Record: original, Scans: true, Files: rec.GetSeq(), ordinals: make([]uint32, len(items))})
		}
		parts[at].ordinals[i] = uint32(v.Ordinal)
	}

	o := parts[0]
	o.parts = parts
	return o, nil
}

// LastCorrection returns a number that grows with each correction that concerns a record's items, and with whatever they have from
// their other versions; 0 if there is neither. Renditions follow their originals.
func LastCorrection(state *registry.State, keys *keyring.Keys, rec *registrypb.Record) (last uint64) {
	o, _ := OriginalOf(state, keys, rec) // without it the items cannot be read either
	for _, part := range o.Parts() {
		last += LastCorrection(state, keys, part.Record)
	}
	return max(last, rec.GetCorrections()) + state.Lineage().Inherited(rec)
}

// InheritsLabels reports whether items of a record that is not listed yet may have stricter labels than they were submitted with.
func (s *Reader) InheritsLabels(rec *registrypb.Record) bool {
	return rec.GetAwaitsWork() || s.LastCorrection(rec) != 0
}
