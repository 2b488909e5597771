package record

import (
	"context"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

func recordConfirmVersionCommand(a *cli.App) *cobra.Command {
	return markVersionCommand(a, nodepb.SuspectVersionsClient.Confirm, &cobra.Command{
		Use:   "confirm-version NUMBER --reason REASON",
		Short: "confirm that a suspect version of a series is right, so that older ones may expire",
	})
}

func recordReloadFailedCommand(a *cli.App) *cobra.Command {
	return markVersionCommand(a, nodepb.SuspectVersionsClient.FailReload, &cobra.Command{
		Use:   "reload-failed NUMBER --reason REASON",
		Short: "report that a version of a series does not load, so that the one before it stays",
	})
}

type markVersion func(nodepb.SuspectVersionsClient, context.Context, *nodepb.MarkVersionRequest, ...grpc.CallOption) (*nodepb.Record, error)

func markVersionCommand(a *cli.App, mark markVersion, cmd *cobra.Command) *cobra.Command {
	cmd.Args = cobra.ExactArgs(1)
	reason := cmd.Flags().String("reason", "", "`REASON`, sealed to the authority and those above it (required)")
	return a.WithClient(cli.AsRegistrar, cmd, func(ctx context.Context, c *rpc.Client, args []string) error {
		r, err := mark(c.Suspects, ctx, &nodepb.MarkVersionRequest{Number: args[0], Reason: *reason})
		if err != nil {
			return err
		}
		return printVersions(a, []*nodepb.Record{r})
	})
}
