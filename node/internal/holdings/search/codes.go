package search

import (
	"context"
	"strings"
	"unicode"

	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
)

// codeParts returns an archival code whatever separators, width and case it was typed with.
func codeParts(code string) string {
	separates := func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }
	return strings.Join(strings.FieldsFunc(strings.ToUpper(typed(code)), separates), "-")
}

// SameCode reports whether two texts are one archival code, however they were typed.
func SameCode(a, b string) bool { return codeParts(a) != "" && codeParts(a) == codeParts(b) }

// ByCode returns the IDs of the items in force that have an archival code (档号) and that the caller may find.
func (s *Service) ByCode(ctx context.Context, code string) (ids []string, _ error) {
	if codeParts(code) == "" {
		return nil, nil
	}
	found, err := Server{Service: s}.List(ctx, &nodepb.ListItemsRequest{Text: code, Limit: call.MaxPageSize})
	for _, hit := range found.GetHits() {
		if SameCode(hit.GetItem().GetCode(), code) {
			ids = append(ids, hit.GetItem().GetId())
		}
	}
	return ids, err
}
