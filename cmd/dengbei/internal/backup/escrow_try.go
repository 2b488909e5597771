package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

func escrowPresentCommand(a *cli.App) *cobra.Command {
	var key string
	cmd := a.WithTargetFlags(&cobra.Command{
		Use:   "present SHARE [--identity FILE]",
		Short: "bring your share to the node, for a recovery or the yearly trial",
		Long: `Open your share with your age key, and give it to your centre's node, under your own account: each account brings one. The node puts the shares
together when the operator runs "recover" or "escrow try", so no person ever has the secret. It keeps a share in memory alone, until that has
succeeded, for twelve hours at most.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			var keys []string
			if key != "" {
				keys = append(keys, key)
			} else if NeedIdentity(args) {
				return term.Usagef("give --identity FILE, your age key")
			}
			shares, err := readShares(args, keys)
			if err != nil {
				return err
			}
			return a.WithNode(cmd.Context(), cli.AsCustodian, func(c *rpc.Client) error {
				table, _ := c.DivisionTable(cmd.Context()) // the built-in one if the node does not answer
				if shares[0].Code != c.Subject.Code && !slices.Contains(table.Successors(shares[0].Code), c.Subject.Code) {
					return term.Falsef("this share is of centre %s, and your account of %s: present it there", shares[0].Code, c.Subject.Code)
				}
				text, err := shares[0].Encode()
				if err != nil {
					return err
				}
				r, err := c.Backups.Present(cmd.Context(), &nodepb.PresentRequest{Share: text})
				if err != nil {
					return fmt.Errorf("present share: %w", err)
				}
				v := struct {
					Accounts  []string `json:"accounts"`
					Threshold int      `json:"threshold"`
				}{r.GetAccounts(), shares[0].Threshold}
				return a.Print(v, func(w io.Writer) {
					fmt.Fprintf(w, "%d of the %d shares that it takes are there, from %s\n", len(v.Accounts), v.Threshold, strings.Join(v.Accounts, ", "))
				})
			})
		},
	})
	cmd.Flags().StringVar(&key, "identity", "", "`FILE` with your age key; a share from the set-up pages needs none")
	return cmd
}

func escrowTryCommand(a *cli.App) *cobra.Command {
	var out string
	cmd := a.WithClient(cli.AsOperator, &cobra.Command{
		Use:   "try",
		Short: "once a year: show that the officers' shares still open the keys",
		Long: `Officers have brought their shares with "escrow present", as if the centre were gone. The node opens the escrow bundle with them, and compares
what is in it with the keys in use. The result is a signed report like that of a drill; "dengbei due" says when it is time again.

The exit status is 1 if the shares do not open a key that a recovery needs: split the keys again then.`,
	}, func(ctx context.Context, c *rpc.Client, _ []string) error {
		d, err := c.Drills.Open(ctx, &nodepb.OpenKeysRequest{})
		if err != nil {
			return fmt.Errorf("try shares: %w", err)
		}
		verdict, err := showDrill(ctx, a, c, d, out)
		return errors.Join(err, verdict)
	})
	cmd.Flags().StringVarP(&out, "output", "o", "", "`FILE` to write the signed report to")
	return cmd
}
