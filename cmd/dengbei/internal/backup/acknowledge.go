package backup

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
)

func acknowledgeCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "acknowledge",
		Short: "accept too few copies or voters for a year",
		Long: `Accept the copies and voters that this centre has now, so that they raise no alarm and no task for a year. A registrar or custodian
approves the measured figures. Anything worse warns again, and so does any record without a copy at another site.

The class still counts as not met in "backup plan", on papers and at the superior.`,
	}
	return a.WithClient(cli.AsOperator, cmd, func(ctx context.Context, c *rpc.Client, _ []string) error {
		known, err := c.Shortfalls.Measure(ctx, &nodepb.MeasureShortfallRequest{})
		if err != nil {
			return fmt.Errorf("measure the shortfall: %w", err)
		}
		r, err := c.Shortfalls.Acknowledge(ctx, known)
		if err != nil {
			return fmt.Errorf("acknowledge the shortfall: %w", err)
		}

		v := struct {
			Until string `json:"until"`
		}{registry.FormatTime(r.GetUntilMillis())}
		return a.Print(v, func(w io.Writer) { fmt.Fprintf(w, "acknowledged until\t%s\n", v.Until) })
	})
}
