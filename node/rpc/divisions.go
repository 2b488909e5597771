package rpc

import (
	"context"
	"fmt"

	"dengbei/node/nodepb"
	"dengbei/registry/papers/supervision"
)

// DivisionTable returns the network's table of divisions. With an error it returns the built-in table:
// who only wants names can go on with that.
func (c *Client) DivisionTable(ctx context.Context) (*supervision.DivisionTable, error) {
	builtin := supervision.BuiltinDivisions()
	r, err := c.Divisions.List(ctx, &nodepb.ListDivisionsRequest{RegisteredOnly: true})
	var table *supervision.DivisionTable
	if err == nil {
		table, err = builtin.With(r.GetDivisions())
	}
	if err != nil {
		return builtin, fmt.Errorf("table of divisions: %w", err)
	}
	return table.WithFormer(r.GetFormer()).WithClosed(r.GetClosed()), nil
}
