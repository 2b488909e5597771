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

func accountLinkCommand(a *cli.App) *cobra.Command {
	return a.WithClient(cli.AsRegistrar, &cobra.Command{
		Use: "link ACCOUNT SUBJECT", Args: cobra.ExactArgs(2),
		Short: "let an identity at the institution's provider stand in for a password, once the security administrator has approved",
		Long:  `Link an account to a subject of the OpenID Connect provider. The second factor stays. The subject "" ends the link.`,
	}, func(ctx context.Context, c *rpc.Client, args []string) error {
		provider, err := c.SingleSignOn.Provider(ctx, &nodepb.ProviderRequest{})
		if err == nil {
			_, err = c.SingleSignOn.Link(ctx, &nodepb.LinkIdentityRequest{Account: args[0], Issuer: provider.GetIssuer(), Subject: args[1]})
		}
		if err != nil {
			return err
		}
		return a.Print(struct {
			Account string `json:"account"`
			Subject string `json:"subject"`
		}{args[0], args[1]}, func(w io.Writer) { fmt.Fprintf(w, "the subject of %s is %q\n", args[0], args[1]) })
	})
}
