package wiring

import (
	"context"

	"dengbei/node/internal/accession/importer"
	"dengbei/node/internal/custody/correction"
	"dengbei/registry/item"
)

// CorrectImported is the [importer.Corrector].
func (s *Services) CorrectImported(ctx context.Context, reason string, officers []string, all []importer.Correction) (importer.Uncorrected, error) {
	left := importer.Uncorrected{Refused: map[item.ID]bool{}, Overtaken: map[item.ID]bool{}}
	b := correction.Batch{
		Reason: reason, Officers: officers, Refused: func(id item.ID) { left.Refused[id] = true },
		TakeOver: &correction.TakeOver{Revisions: map[item.ID]int{}, Overtaken: func(id item.ID) { left.Overtaken[id] = true }},
	}
	for _, c := range all {
		b.Changes, b.TakeOver.Revisions[c.ID] = append(b.Changes, correction.Change{ID: c.ID, Metadata: c.Metadata}), c.Revisions
	}
	return left, s.Corrections.Apply(ctx, b)
}
