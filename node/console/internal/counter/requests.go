package counter

import (
	"context"

	"google.golang.org/protobuf/proto"

	"dengbei/node/nodepb"
)

// mostCalls bounds one page of a search. The node looks at a thousand requests in each call.
const mostCalls = 20

// Requests returns a page of the list. It asks on while a search has not filled it.
func Requests(ctx context.Context, uses nodepb.UsesClient, req *nodepb.ListUsesRequest) (*nodepb.ListUsesReply, error) {
	page, err := uses.List(ctx, req)
	if err != nil || req.GetText() == "" {
		return page, err
	}

	next := proto.CloneOf(req)
	for calls := 1; calls < mostCalls && page.GetNextAfter() != "" && len(page.GetUses()) < int(req.GetLimit()); calls++ {
		next.After, next.Limit = page.GetNextAfter(), req.GetLimit()-uint32(len(page.GetUses()))
		more, err := uses.List(ctx, next)
		if err != nil {
			return nil, err
		}
		page.Uses, page.NextAfter = append(page.Uses, more.GetUses()...), more.GetNextAfter()
	}
	return page, nil
}
