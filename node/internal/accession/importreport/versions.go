package importreport

import (
	"errors"

	"dengbei/node/internal/accession/importplan"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// asInSource returns the group and the files of an item. Of one that was corrected or scanned again, the registry has several versions,
// and the one that the source has counts. If the source has none of them, the two sides differ.
func (f Figures) asInSource(key importplan.Key, v *itemlist.Versions) (p part, _ []item.File, _ error) {
	p.fonds, p.year, p.retention = importplan.GroupOf(v.Now)
	if !v.IsRevised() {
		return p, v.First.Files, nil
	}
	planned, err := f.Item(key)
	if errors.Is(err, importplan.ErrNoItem) {
		return p, v.First.Files, nil
	} else if err != nil {
		return p, nil, err
	}

	for _, it := range v.Descriptions() {
		fonds, year, retention := importplan.GroupOf(it)
		if fonds == planned.Fonds {
			p.fonds = fonds
		}
		if year == planned.Year {
			p.year = year
		}
		if retention == planned.Retention {
			p.retention = retention
		}
	}
	return p, planned.FilesLike(v)[0], nil
}

// isRegistered reports whether an item counts for the registry's side. An amended one lives on in another record, and counts until a plan
// sets its row aside or imports it again. After a withdrawal nobody can tell it from one that has left the holdings.
func (f Figures) isRegistered(rec *registrypb.Record, ordinal int, key importplan.Key) (bool, error) {
	if registry.ItemInForce(rec, ordinal) {
		return true, nil
	}
	if registry.ItemDestroyedAt(rec, ordinal) != 0 || rec.GetWithdrawnAtMillis() != 0 {
		return false, nil
	}

	planned, err := f.Item(key)
	if errors.Is(err, importplan.ErrNoItem) {
		return false, nil
	}
	return err == nil && planned.State == importplan.Done && planned.Record == rec.GetNumber(), err
}
