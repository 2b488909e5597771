package search

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"

	"dengbei/node/internal/holdings/itemindex"
	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
)

// tree returns the groups of a branch, and below the fonds and the year that q selects theirs.
func (s *Service) tree(ctx context.Context, scope itemindex.Scope, q itemindex.Query, b itemindex.Branch) (all []*nodepb.ItemGroup, _ error) {
	page, err := s.cfg.Index.Browse(ctx, scope, b)
	for _, g := range page.Groups {
		group, below := &nodepb.ItemGroup{Name: g.Name, Items: uint64(g.Items)}, b
		switch {
		case b.Fonds == nil:
			if group.UnitName = unitName(s.cfg.Ledger, g.Unit); q.Fonds != nil && *q.Fonds == g.Name {
				below.Fonds = q.Fonds
				group.Groups, err = s.tree(ctx, scope, q, below)
			}
		case b.Year == nil && q.Year != nil && strconv.Itoa(*q.Year) == cmp.Or(g.Name, "0"):
			below.Year = q.Year
			group.Groups, err = s.tree(ctx, scope, q, below)
		}
		all = append(all, group)
	}
	if err == nil && b.Fonds == nil {
		err = s.nameFonds(ctx, scope, all)
	}
	return all, err
}

// countByRecord does not wait for the index. A record that does not exist is left out, like one that the caller may not see.
func (s *Service) countByRecord(ctx context.Context, scope itemindex.Scope, numbers []string) (*nodepb.BrowseItemsReply, error) {
	if len(numbers) > call.MaxPageSize {
		return nil, fmt.Errorf("at most %d records: %w", call.MaxPageSize, rpc.ErrInvalid)
	}
	b, names := itemindex.Branch{Records: []uint64{}, Limit: call.MaxPageSize}, map[string]string{}
	for _, number := range numbers {
		rec, err := s.cfg.Ledger.State().RecordByNumber(number)
		if err != nil && !errors.Is(err, registry.ErrNotFound) {
			return nil, err
		}
		if err == nil && !registry.Blocked(rec) {
			b.Records, names[fmt.Sprint(rec.GetSeq())] = append(b.Records, rec.GetSeq()), rec.GetNumber()
		}
	}
	page, err := s.cfg.Index.Browse(ctx, scope, b)
	reply := &nodepb.BrowseItemsReply{Coverage: coverage(scope, page.Status)}
	for _, g := range page.Groups {
		reply.Groups = append(reply.Groups, &nodepb.ItemGroup{Name: names[g.Name], Items: uint64(g.Items)})
	}
	return reply, err
}
