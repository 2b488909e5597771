package search

import (
	"context"
	"errors"

	"dengbei/registry/registrypb"
)

// Marked returns the items of a record that are withheld for a mark in their own files, and not only with their original.
func (s *Service) Marked(ctx context.Context, rec *registrypb.Record) (Withheld, error) {
	indexed, _ := s.cfg.Index.QuestionsOf(ctx, rec.GetSeq()) // without an index the registry tells
	all, err := s.questions(rec.GetSeq(), indexed)

	marked := Withheld{}
	for ordinal, q := range all {
		if len(q.Marks) > 0 {
			marked[ordinal] = true
		}
	}
	return marked, errors.Join(err, ctx.Err())
}
