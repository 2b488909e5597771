package leftover

import (
	"slices"

	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// The centre's own new scans and conversions show an item in other files. So they are known by what they were made of.

func isDerived(sub *intake.Summary) bool {
	return recordinfo.IsScan(sub.Batch) || recordinfo.IsConversion(sub.Batch)
}

// isMadeOf reports new scans or a conversion of an item that goes.
func (s *Service) isMadeOf(c *content, summary *intake.Summary) (bool, error) {
	state := s.c.Ledger.State()
	source, err := recordinfo.SourceOf(state, summary.Batch)
	if source != nil {
		return c.loses(source.Item.Record, source.Item.Ordinal), nil
	}
	if err != nil || !recordinfo.IsScan(summary.Batch) {
		return false, err
	}

	sub, _, err := s.c.Quarantine.Submission(summary.ID)
	if err != nil {
		return false, err
	}
	of, err := recordinfo.ScanOf(state, sub)
	if of == nil {
		return false, err
	}
	original, err := state.RecordBySeq(of.GetSeq())
	if err != nil {
		return false, err
	}

	lineage := state.Lineage()
	scanned := lineage.Scanned(registry.Version{Record: &registrypb.Record{ScanOf: of}})
	for _, ordinal := range of.GetOrdinals() {
		scanned = append(scanned, registry.Version{Record: original, Ordinal: int(ordinal)})
	}
	return slices.ContainsFunc(scanned, func(v registry.Version) bool { return c.loses(v.Record.GetNumber(), v.Ordinal) }), lineage.Err()
}

// loses reports whether an item leaves its record. A purge takes the record whole, so nothing can be registered for its other items either.
func (c *content) loses(record string, ordinal int) bool {
	return slices.ContainsFunc(c.losses, func(l Loss) bool { return l.Record.GetNumber() == record && (l.Purge || l.takes(ordinal)) })
}
