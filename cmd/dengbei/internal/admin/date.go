package admin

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

func networkConfirmDateCommand(a *cli.App) *cobra.Command {
	return a.WithClient(cli.AsOperator, &cobra.Command{
		Use:   "confirm-date DAY",
		Short: "confirm today's date, for which registration waits",
		Long: `Registration waits when the leader's clock has taken a large step that no other centre confirms, as after a long holiday. Give today's
date in Beijing as YYYY-MM-DD, from a calendar and not from the server. It is accepted if the server's clock shows that day.

The registry's time never runs back. If the clock is wrong, set it instead: registration then goes on by itself.`,
		Args: cobra.ExactArgs(1),
	}, func(ctx context.Context, c *rpc.Client, args []string) error {
		if _, err := cli.DayMillis("DAY", args[0]); err != nil {
			return err
		}
		r, err := c.Network.ConfirmDate(ctx, &nodepb.ConfirmDateRequest{Day: args[0]})
		if err != nil {
			return fmt.Errorf("confirm the date: %w", err)
		}

		v := struct {
			Time string `json:"registry_time"`
		}{term.Instant(r.GetRegistryMillis())}
		return a.Print(v, func(w io.Writer) { fmt.Fprintf(w, "the registry's time\t%s\n", v.Time) })
	})
}
