package item

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/item"
)

func withdrawCommand(a *cli.App) *cobra.Command {
	req := &nodepb.WithdrawLeftOutRequest{}
	cmd := &cobra.Command{
		Use:   "withdraw ITEM… | NUMBER",
		Short: "take items that an amendment has left out, out of the holdings",
		Long: `Withdraw items of one superseded record, or with its NUMBER all that its amendment has left out. A second officer has to approve.
They leave the search and the tree for good. Nothing is deleted, and "dengbei item list --record NUMBER" still lists them.`,
		Args: cobra.MinimumNArgs(1),
	}
	cmd.Flags().StringVar(&req.Reason, "reason", "", "`WHY` (required)")

	return a.WithClient(cli.AsCustodian, cmd, func(ctx context.Context, c *rpc.Client, args []string) error {
		if id, err := item.ParseID(args[0]); err == nil {
			req.Number, req.Items = id.Record, args
		} else {
			req.Number, req.All, req.Items = args[0], true, args[1:] // the node refuses further arguments
		}
		reply, err := c.Amendments.Withdraw(ctx, req)
		if err != nil {
			return fmt.Errorf("withdraw items: %w", err)
		}

		v := struct {
			Record    string `json:"record"`
			Remaining bool   `json:"remaining"`
		}{req.GetNumber(), reply.GetRemaining()}
		return a.Print(v, func(w io.Writer) {
			if v.Remaining {
				fmt.Fprintf(w, "withdrawn; other items of %s are still in the holdings\n", v.Record)
			} else {
				fmt.Fprintf(w, "withdrawn; %s has no more items in the holdings\n", v.Record)
			}
		})
	})
}
