package wiring

import (
	"context"

	"dengbei/node/internal/accession/importer"
	"dengbei/node/internal/custody/correction"
	"dengbei/registry/item"
)

// CorrectImported is the [importer.Corrector].
func (s *Services) CorrectImported(ctx context.Context, reason string, officers []string, all []importer.Correction) (map[item.ID]bool, error) {
	refused := map[item.ID]bool{}
	b := correction.Batch{Reason: reason, Officers: officers, Refused: func(id item.ID) { refused[id] = true }}
	for _, c := range all {
		b.Changes = append(b.Changes, correction.Change(c))
	}
	return refused, s.Corrections.Apply(ctx, b)
}
