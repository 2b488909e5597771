package importreport

import (
	"slices"

	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/papers/reconciliation"
	"dengbei/registry/registrypb"
)

// nameDamaged adds to r the items in force that a record has taken in with damaged files.
func (s Signer) nameDamaged(r *reconciliation.Report, rec *registrypb.Record) error {
	ordinals, err := recordinfo.DamagedItems(s.Keys, rec)
	for _, ordinal := range ordinals {
		if !registry.ItemInForce(rec, ordinal) {
			continue
		}

		at := slices.IndexFunc(r.Problems, func(p reconciliation.Problem) bool { return p.Kind == reconciliation.KindDamaged })
		if at < 0 {
			at, r.Problems = len(r.Problems), append(r.Problems, reconciliation.Problem{Kind: reconciliation.KindDamaged})
		}
		if r.Problems[at].Count++; r.Problems[at].Count <= maxRows {
			r.Rows = append(r.Rows, reconciliation.Row{Kind: reconciliation.KindDamaged, Record: item.ID{Record: rec.GetNumber(), Ordinal: ordinal}.String()})
		}
	}
	return err
}
