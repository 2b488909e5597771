package records

import (
	"cmp"
	"context"
	"slices"

	"dengbei/node/internal/holdings/inspection"
	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
)

// Formats lists what this centre's records depend on, and what of it goes out of favour.
func (s RecordsServer) Formats(ctx context.Context, _ *nodepb.FormatsRequest) (*nodepb.FormatsReply, error) {
	if err := call.RequireOwnCentre(ctx, s.c.Node.Centre); err != nil {
		return nil, err
	}
	scheme, _, err := inspection.OfKept(s.c.Node)
	if err != nil {
		return nil, err
	}
	all, unread, err := s.c.Catalogue.Formats(ctx)
	if err != nil {
		return nil, err
	}
	reply := &nodepb.FormatsReply{Unread: unread}
	for _, f := range all {
		x := &nodepb.StoredFormat{Id: f.ID, Name: f.Name, Records: f.Records, LongTerm: slices.Contains(scheme.LongTerm, f.ID)}
		if !x.GetLongTerm() {
			if x.Converted, err = s.c.Catalogue.Converted(ctx, f.ID); err != nil {
				return nil, err
			}
		}
		reply.Formats = append(reply.Formats, x)
	}
	slices.SortStableFunc(reply.GetFormats(), func(a, b *nodepb.StoredFormat) int {
		if a.GetLongTerm() != b.GetLongTerm() {
			if b.GetLongTerm() {
				return -1
			}
			return 1
		}
		return cmp.Compare(b.GetRecords(), a.GetRecords())
	})
	return reply, nil
}
