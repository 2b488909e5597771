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
		seqs = append(seqs, root.GetRecord())
	}
	return slices.Compact(slices.Sorted(slices.Values(seqs)))
}

// recordAt returns nil for a position without a record.
func (x *Index) recordAt(seq uint64) (*registrypb.Record, error) {
	records, err := x.opts.Log().Records(seq, 1)
	if len(records) == 0 || records[0].GetSeq() != seq {
		return nil, err
	}
	return records[0], err
}

// refreshVersions has some records read again with those that have other versions of their items, and with the scans of these. It passes
// over records whose items take nothing from each other.
func (x *Index) refreshVersions(w *writer, seqs []uint64) error {
	lineage := registry.NewLineage(x.recordAt)
	for _, seq := range seqs {
		rec, err := x.recordAt(seq)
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

// forgetInherited indexes the later versions of a purged record's items anew, with their scans. Their rows may have its corrected text,
// and a refresh would leave that in the file.
func (x *Index) forgetInherited(w *writer, seq uint64) error {
	purged, err := x.recordAt(seq)
	if err != nil || purged.GetPurgedAtMillis() == 0 {
		return err
	}

	lineage := registry.NewLineage(x.recordAt)
	var seqs []uint64
	for _, other := range lineage.Related(purged) {
		if other.GetSeq() < seq {
			continue
		}
		seqs = append(seqs, other.GetSeq())
		for _, scans := range lineage.Scans(other) {
			seqs = append(seqs, scans.Record.GetSeq())
		}
	}

	for _, later := range slices.Compact(slices.Sorted(slices.Values(seqs))) {
		if err := w.discard(later); err != nil {
			return err
		}
		w.exec("INSERT OR REPLACE INTO waiting SELECT seq, "+keeperOf+", 0, 0 FROM record r WHERE seq = ? AND root IS NOT NULL AND NOT destroyed", later)
	}
	return lineage.Err()
}
