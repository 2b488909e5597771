package recordinfo

import (
	"errors"

	"dengbei/node/internal/trust/keyring"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// Original says whose renditions the items of a record are: its new scans, or its conversions.
type Original struct {
	Record *registrypb.Record // with the items, as if it were not blocked; nil for a record of no renditions
	Scans  bool
	ByUnit bool // a unit's conversion, which names no item

	// Files is the position of the record with the files that these show. For a conversion that may be a record of scans.
	Files     uint64
	Converted int // the ordinal in that record of what the centre has converted

	ordinals []uint32 // of the items: one for each scan, or the one that the centre has converted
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
	if x := rec.GetScanOf(); x != nil {
		original, err := state.BehindBlock(x.GetSeq()) // the scans have their own block, which ends first
		return Original{Record: original, Scans: true, Files: rec.GetSeq(), ordinals: x.GetOrdinals()}, err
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
	if x := source.GetScanOf(); x != nil {
		seq, id.Ordinal = x.GetSeq(), Original{Scans: true, ordinals: x.GetOrdinals()}.Ordinal(id.Ordinal)
	}
	o.ordinals = []uint32{uint32(id.Ordinal)}
	o.Record, err = state.BehindBlock(seq)
	return o, err
}

// LastCorrection returns the position of the newest correction that concerns a record's items, or 0. Renditions follow their originals.
func LastCorrection(state *registry.State, keys *keyring.Keys, rec *registrypb.Record) (last uint64) {
	for rec != nil { // each original is older
		o, _ := OriginalOf(state, keys, rec) // without it the items cannot be read either
		last, rec = max(last, rec.GetCorrections()), o.Record
	}
	return last
}

// InheritsLabels reports whether items of a record that is not listed yet may have stricter labels than they were submitted with.
func (s *Reader) InheritsLabels(rec *registrypb.Record) bool {
	return rec.GetAwaitsWork() || s.LastCorrection(rec) != 0
}
