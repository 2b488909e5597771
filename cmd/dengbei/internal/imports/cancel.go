package imports

import (
	"context"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

func cancelCommand(a *cli.App) *cobra.Command {
	var reason string
	var changed bool
	cmd := onImport(a, &cobra.Command{
		Use: "cancel ID", Short: "cancel the records of an import, so that it can be imported again; needs a second officer",
		Long: `Cancel (注销) the records that an import has registered, once a registrar has approved. Their certificates are revoked. No file is deleted,
and holds and secrecy answers stay. The import is then planned again, and "dengbei import start" registers its items under new numbers.
They get back their corrections, appraised terms and added scans. Openings, approved access
requests, conversions and verdicts to destroy do not carry over.`,
	}, func(ctx context.Context, c *rpc.Client, s *nodepb.ImportStatus) error {
		records, err := c.ImportChecks.Records(ctx, &nodepb.ImportRequest{Id: s.GetId()})
		if err != nil {
			return err
		}
		req := &nodepb.CancelImportRequest{Id: s.GetId(), Name: s.GetSettings().GetName(), Reason: reason, Records: records.GetInForce()}
		if changed {
			req.Only, req.Records = records.GetChanged(), uint64(len(records.GetChanged()))
		}

		if req.GetRecords() == 0 { // as when the command is repeated after its approval
			a.Note("no such record of this import is in force, so nothing is left to cancel")
		} else if s, err = c.ImportChecks.Cancel(ctx, req); err != nil {
			return err
		}
		return printStatus(ctx, a, c, s, false)
	})
	cmd.Flags().StringVar(&reason, "reason", "", "the `REASON` (required)")
	cmd.Flags().BoolVar(&changed, "changed", false, "only the records in which the plan lists an item as changed")
	return cmd
}
