package itemindex

import (
	"slices"

	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// changedRecords returns the positions of this centre's records whose other versions may have to be read again after a span.
func (s span) changedRecords() (seqs []uint64) {
	for _, r := range slices.Concat(s.records, s.assigned, s.ended) {
		if !slices.Contains(s.centres, r.GetAuthority()) {
			continue
		}
		if x := r.GetScanOf(); x != nil && r.GetEnded() != nil {
			seqs = append(seqs, x.GetSeq())
		} else if r.GetLinked() || r.GetContent().GetAmendment() != nil {
			seqs = append(seqs, r.GetSeq())
		}
	}
	for _, list := range s.corrected {
		if slices.Contains(s.centres, list.GetAuthority()) {
			seqs = append(seqs, list.GetRecord())
		}
	}
	for _, root := range s.roots {
		if root.GetReplaces() != 0 {
			seqs = append(seqs, root.GetRecord())
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(seqs)))
}

// refreshVersions has some records read again with those that have other versions of their items, and with the scans of these. It passes
// over records whose items take nothing from each other.
func (x *Index) refreshVersions(w *writer, seqs []uint64) error {
	find := func(seq uint64) (*registrypb.Record, error) {
		records, err := x.opts.Log().Records(seq, 1)
		if len(records) == 0 || records[0].GetSeq() != seq {
			return nil, err
		}
		return records[0], err
	}

	lineage := registry.NewLineage(find)
	for _, seq := range seqs {
		rec, err := find(seq)
		if err != nil {
			return err
		}
		related := lineage.Related(rec)
		for _, other := range append(related, rec) {
			if len(related) == 0 || lineage.Inherited(other) == 0 && len(other.GetScans()) == 0 {
				continue
			}
			w.refreshRecord(other.GetSeq())
			for _, scans := range lineage.Scans(other) {
				w.refreshRecord(scans.Record.GetSeq())
			}
		}
	}
	return lineage.Err()
}
