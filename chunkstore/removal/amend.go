package removal

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"dengbei/chunkstore"
)

// Amend takes into a plan the index files that name one of its surplus packs, and writes them anew without these. Another plan leaves
// such files, since it keeps those packs. Making the whole plan anew instead would undo the other one in turn, without end.
// It reports whether the plan has changed.
func Amend(ctx context.Context, s Store, p *Plan) (bool, error) {
	repo, err := s.Open(ctx, newView(s).shown())
	if err != nil {
		return false, err
	}
	surplus := map[chunkstore.Name]bool{}
	for _, name := range p.Surplus {
		surplus[name] = true
	}

	s.Files = newView(s, p.Surplus...) // their entries are in the plan's own index files
	before, t := len(surplus), &trace{Store: s, repo: repo}
	if err := t.reindex(ctx, surplus, nil); err != nil {
		return false, fmt.Errorf("amend a plan: %w", err)
	}
	p.Surplus = slices.SortedFunc(maps.Keys(surplus), compareNames)
	return len(surplus) > before, nil
}
