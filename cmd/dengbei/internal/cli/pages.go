package cli

import (
	"context"

	"google.golang.org/grpc"
)

// ListAll calls list for page after page, and returns a view of every row, never nil. after points to the cursor in req.
func ListAll[Request any, Reply interface{ GetNextAfter() string }, Row, View any](ctx context.Context,
	list func(context.Context, Request, ...grpc.CallOption) (Reply, error), req Request, after *string,
	rows func(Reply) []Row, view func(Row) View,
) ([]View, error) {
	all := []View{}
	for {
		reply, err := list(ctx, req)
		if err != nil {
			return nil, err
		}
		for _, row := range rows(reply) {
			all = append(all, view(row))
		}
		if *after = reply.GetNextAfter(); *after == "" {
			return all, nil
		}
	}
}
