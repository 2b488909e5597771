package registrant

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

func registrantAssignCommand(a *cli.App) *cobra.Command {
	req := &nodepb.AssignRecordsRequest{}
	cmd := &cobra.Command{
		Use: "assign UNIT [NUMBER…] --to UNIT", Short: "assign an ended unit's records to a successor (档案划转), once a second officer has approved",
		Long: `Assign all records that the ended unit still has, or those named with their versions and conversions. The successor then finds, requests and
transfers them, and the ended unit cannot. The content of trade secrets stays closed until the command is repeated with --trade-secrets.`,
		Args: cobra.MinimumNArgs(1),
	}
	f := cmd.Flags()
	f.StringVar(&req.To, "to", "", "the succeeding `UNIT`")
	f.StringVar(&req.From, "from", "", "correct an assignment: the `UNIT` that has the records now")
	f.BoolVar(&req.TradeSecrets, "trade-secrets", false, "open the trade secrets in records that the successor was assigned before")
	f.StringVar(&req.Reason, "reason", "", "`REASON`, such as the document that says so")
	return a.WithClient(cli.AsRegistrar, cmd, func(ctx context.Context, c *rpc.Client, args []string) error {
		if req.Unit, req.Numbers = args[0], args[1:]; req.GetTo() == "" {
			return term.Usagef("name the successor with --to")
		}
		reply, err := c.Successions.Assign(ctx, req)
		if err != nil {
			return err
		}
		v := struct {
			To           string `json:"to"`
			Records      uint64 `json:"records"`
			TradeSecrets bool   `json:"trade_secrets"`
		}{req.GetTo(), reply.GetRecords(), req.GetTradeSecrets()}
		return a.Print(v, func(w io.Writer) {
			fmt.Fprintf(w, "assigned to (划转给)\t%s\nrecords\t%d\ntrade secrets approved\t%t\n", v.To, v.Records, v.TradeSecrets)
		})
	})
}
