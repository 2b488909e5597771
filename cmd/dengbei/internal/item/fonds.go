package item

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

// fondsView is a fonds as --json prints it.
type fondsView struct {
	Fonds string `json:"fonds"`
	Name  string `json:"name"`
}

func fondsCommand(a *cli.App) *cobra.Command {
	return a.WithClient(cli.AsRegistrar, &cobra.Command{
		Use:   "fonds NUMBER NAME",
		Short: "set the name of a fonds (全宗名称)",
		Long: `Set the name that the tree of holdings and the statistics show for a fonds. Every centre of the network can read it.
With "" as NAME the fonds is again named as in its catalogue, or else after the unit that has its number.`,
		Args: cobra.ExactArgs(2),
	}, func(ctx context.Context, c *rpc.Client, args []string) error {
		reply, err := c.FondsNames.Put(ctx, &nodepb.FondsName{Fonds: args[0], Name: args[1]})
		if err != nil {
			return err
		}

		v := fondsView{Fonds: reply.GetFonds(), Name: reply.GetName()}
		return a.Print(v, func(w io.Writer) { fmt.Fprintf(w, "%s\t%s\n", term.Safe(v.Fonds), term.Safe(v.Name)) })
	})
}
