package admin

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

func networkCertifyAloneCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "certify-alone",
		Short: "issue certificates during one outage of all other centres",
		Long: `The only voter of a network issues a certificate once a second centre has its entry. If no other centre can be reached and
certificates cannot wait, two officers can lift that rule. It holds again when another centre answers, or this server starts again.

First make sure that this server was not put back to a snapshot or a backup: it would give numbers that are in use to other records.`,
	}
	return a.WithClient(cli.AsRegistrar, cmd, func(ctx context.Context, c *rpc.Client, _ []string) error {
		if _, err := c.Corroboration.Waive(ctx, &nodepb.WaiveCorroborationRequest{}); err != nil {
			return fmt.Errorf("certify alone: %w", err)
		}

		v := struct {
			Waived bool `json:"waived"`
		}{true}
		return a.Print(v, func(w io.Writer) {
			fmt.Fprintln(w, "certificates are issued without a second centre, until one answers or this server starts again")
		})
	})
}
