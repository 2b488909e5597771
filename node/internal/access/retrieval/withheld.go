package retrieval

import (
	"context"
	"maps"
	"slices"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/visibility"
	"dengbei/registry/registrypb"
)

// mayHave returns nil if the content of an item is not closed to the caller, given an approval.
func (s *Service) mayHave(ctx context.Context, e *itemlist.Entry) error {
	withheld, err := s.search.Withheld(ctx, e.Record)
	if err != nil {
		return err
	}
	facts := visibility.Of(e.Record, e.ID.Ordinal, e.Item).WithheldIf(withheld.Has(e.ID.Ordinal))
	return s.records.Caller(ctx, visibility.Request).Decide(facts).Require(visibility.Content)
}

// NoneWithheld returns an error matching [visibility.ErrWithheld] if a withheld item keeps a record from being exported as a whole.
func (s *Service) NoneWithheld(ctx context.Context, rec *registrypb.Record) error {
	withheld, err := s.search.Withheld(ctx, rec)
	if len(withheld) == 0 {
		return err
	}
	first := visibility.In(rec).WithheldIf(true)
	first.Ordinal = slices.Min(slices.Collect(maps.Keys(withheld)))
	return visibility.Anybody(visibility.Export).Decide(first).Require(visibility.Content)
}
