package preservation

import (
	"fmt"
	"slices"

	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/papers/appraisal"
	"dengbei/registry/registrypb"
)

// A purge of items moves the others to a new record. A longer term reaches them there through their links. A verdict to destroy does not,
// since the signed approval names positions and ordinals, so such an item is due again.

// withPresentIDs returns a report with the IDs that its items have now, also as the text to seal. That is the given one if none has moved.
func (s *Service) withPresentIDs(text string) (*appraisal.Report, string, error) {
	report, err := appraisal.Parse([]byte(text))
	if err != nil {
		return nil, "", fmt.Errorf("%w: %w", rpc.ErrInvalid, err)
	}

	verdicts, hasMoved := slices.Clone(report.Records), false
	for _, x := range report.Items {
		rec, err := s.ownRecord(x.Number)
		if err != nil {
			return nil, "", err
		}

		for _, ordinal := range x.Ordinals() {
			named := registry.Version{Record: rec, Ordinal: ordinal}
			present, spared, err := s.ledger.State().Spared(named)
			if err != nil {
				return nil, "", err
			}
			if present.Changed && x.KeepUntil == appraisal.Destroy { // the group may not have seen these files
				return nil, "", message.New("item_disposal.changed", "item", nameOf(named), "later", nameOf(present)).Wrap(rpc.ErrState)
			}
			verdicts = append(verdicts, appraisal.Verdict{Number: nameOf(present), KeepUntil: x.KeepUntil, Reason: x.Reason})
			hasMoved = hasMoved || spared
		}
	}
	if !hasMoved {
		return report, text, nil
	}

	if report, err = appraisal.New(report.Group, report.Opinion, verdicts); err != nil {
		return nil, "", fmt.Errorf("%w: %w", rpc.ErrInvalid, err)
	}
	encoded, err := report.Encode()
	if err != nil {
		return nil, "", fmt.Errorf("%w: %w", rpc.ErrInvalid, err)
	}
	return report, string(encoded), nil
}

// withLaterRecords adds to the positions of some records those that have later versions of their items, and so their terms.
func (s *Service) withLaterRecords(seqs []uint64) ([]uint64, error) {
	lineage, all := s.ledger.State().Lineage(), slices.Clone(seqs)
	for _, seq := range seqs {
		rec, err := s.ledger.State().RecordBySeq(seq)
		if err != nil {
			return nil, err
		}
		for _, later := range lineage.Later(registry.Version{Record: rec}) {
			all = append(all, later.Record.GetSeq())
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(all))), lineage.Err()
}

// movedTo returns the name of the next version of an item or a record, if a purge has destroyed this one.
func movedTo(lineage *registry.Lineage, v registry.Version) string {
	purgedAt := v.Record.GetPurgedAtMillis()
	if purgedAt == 0 || purgedAt != v.Record.GetDestroyedAtMillis() || registry.ItemDestroyedAt(v.Record, v.Ordinal) != 0 {
		return ""
	}

	for _, later := range lineage.Later(v) {
		if later.Record.GetPurgedAtMillis() == 0 {
			return nameOf(later)
		}
	}
	return ""
}

// checkScannedGo refuses to destroy the scans of an item that stays, as one does that has moved since its appraisal.
func (s *Service) checkScannedGo(doomed []*registrypb.AppraisedItems) error {
	lineage := s.ledger.State().Lineage()
	for _, x := range doomed {
		rec, err := s.ledger.State().RecordBySeq(x.GetSeq())
		if err != nil {
			return err
		}

		for i, scanned := range lineage.Scanned(registry.Version{Record: rec}) {
			scan := registry.Version{Record: rec, Ordinal: i + 1}
			goes := hasContent(scan) && isAmong([]*registrypb.AppraisedItems{x}, scan)
			if goes && hasContent(scanned) && !isAmong(doomed, scanned) {
				return message.New("scan.item_stays", "record", rec.GetNumber(), "item", nameOf(scanned)).Wrap(rpc.ErrState)
			}
		}
	}
	return lineage.Err()
}
