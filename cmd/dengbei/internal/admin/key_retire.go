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

func keyRetireCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "retire",
		Short: "start new repository and sealing keys for all new data",
		Long: `Make a new sealing key, from which the passwords of new repositories are derived, after a break-in or when a share holder has left.
A registrar or custodian approves. The key takes effect with the next "escrow split", or with one in the console once enough of its shares are
collected. From then on new data goes into new repositories, and only the new shares recover all of the centre.

Nothing is encrypted again. The old keys and shares still open everything that was stored before.`,
	}
	return a.WithClient(cli.AsOperator, cmd, func(ctx context.Context, c *rpc.Client, _ []string) error {
		r, err := c.SealingKeys.Retire(ctx, &nodepb.SplitAmongRequest{})
		if err != nil {
			return fmt.Errorf("retire the keys: %w", err)
		}
		v := struct {
			Waiting bool `json:"waiting"`
		}{r.GetKeysRetiring()}
		return a.Print(v, func(w io.Writer) {
			fmt.Fprintln(w, "the new keys are made, and not in use yet\nnext\tsplit again, in the console or with `dengbei escrow split`")
		})
	})
}
