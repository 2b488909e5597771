package backup

import (
	"cmp"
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

// ownShareReader adds the flags that open a holder's own file. The function that it returns is called once they are parsed.
func ownShareReader(a *cli.App, cmd *cobra.Command) func(files []string) (*ShareReader, error) {
	r := NewShareReader(a, cmd)
	key := cmd.Flags().String("identity", "", "`FILE` with your age key; a share from the console needs none")
	return func(files []string) (*ShareReader, error) {
		if *key != "" {
			r.Identities = []string{*key}
		}
		if r.LacksIdentity(files) {
			return nil, term.Usagef("give --identity FILE, your age key")
		}
		return r, nil
	}
}

func escrowPresentCommand(a *cli.App) *cobra.Command {
	cmd := a.WithTargetFlags(&cobra.Command{
		Use:   "present SHARE [--identity FILE]",
		Short: "bring your share to the node, for a recovery or the yearly trial",
		Long: `Open your share with its passphrase or your age key, and give it to your centre's node, under your own account: each account brings one, and
with --envelope also that of the sealed envelope. The node puts the shares together when the operator runs "recover" or "escrow try", so no
person ever has the secret. It keeps a share in memory alone, until that has succeeded, for twelve hours at most.`,
		Args: cobra.ExactArgs(1),
	})
	reader, lower := ownShareReader(a, cmd), cli.LowerFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		files, err := reader(args)
		if err != nil {
			return err
		}
		shares, err := files.shares(args, false)
		if err != nil {
			return err
		}
		return a.WithNode(cmd.Context(), cli.AsCustodian, func(c *rpc.Client) error {
			table, _ := c.DivisionTable(cmd.Context()) // the built-in one if the node does not answer
			if *lower == "" && shares[0].Code != c.Subject.Code && !slices.Contains(table.Successors(shares[0].Code), c.Subject.Code) {
				return term.Falsef("this share is of centre %s, and your account of %s: present it there", shares[0].Code, c.Subject.Code)
			}
			var r *nodepb.PresentReply
			for _, share := range shares {
				text, err := share.Encode()
				if err != nil {
					return err
				}
				if *lower != "" {
					r, err = c.Duties.PresentShare(cmd.Context(), &nodepb.PresentLowerShareRequest{Centre: *lower, Share: text})
				} else {
					r, err = c.Backups.Present(cmd.Context(), &nodepb.PresentRequest{Share: text})
				}
				if err != nil {
					return fmt.Errorf("present share: %w", err)
				}
			}
			v := struct {
				Accounts  []string `json:"accounts"`
				Threshold int      `json:"threshold"`
				Outdated  bool     `json:"outdated"`
			}{r.GetAccounts(), shares[0].Threshold, r.GetOutdated()}
			return a.Print(v, func(w io.Writer) {
				fmt.Fprintf(w, "%d of the %d shares that it takes are there, from %s\n", len(v.Accounts), v.Threshold, strings.Join(v.Accounts, ", "))
				if v.Outdated {
					fmt.Fprintln(w, "this share is outdated: it does not combine with those of the newest split; present the one that you collected last")
				}
			})
		})
	}
	return cmd
}

func escrowTryCommand(a *cli.App) *cobra.Command {
	var out string
	cmd := a.WithTargetFlags(&cobra.Command{
		Use:   "try [SHARE]",
		Short: "once a year: show that the officers' shares still open the keys",
		Long: `With SHARE, a holder shows alone that her file opens and belongs to the newest split. No secret is rebuilt; the node notes the day.
The exit status is 1 if a share in the file is outdated.

Without it, officers have brought their shares with "escrow present", as if the centre were gone. The node opens the escrow bundle with them, and
compares what is in it with the keys in use. The result is a signed report like that of a drill; "dengbei due" says when it is time again.
The exit status is 1 if the shares do not open a key that a recovery needs: split the keys again then.`,
		Args: cobra.MaximumNArgs(1),
	})
	reader, lower := ownShareReader(a, cmd), cli.LowerFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		ctx := cmd.Context()
		files, err := reader(args)
		switch {
		case err != nil:
			return err
		case files.envelope, len(args) == 1 && out != "", len(args) == 0 && len(files.Identities)+len(files.passphraseFiles)+len(*lower) > 0:
			return term.Usagef("give SHARE with what opens it, or --output without SHARE; --envelope goes with `escrow present`")
		case len(args) == 1:
			return tryOwnShare(ctx, a, files, args[0], *lower)
		}
		return a.WithNode(ctx, cli.AsOperator, func(c *rpc.Client) error {
			d, err := c.Drills.Open(ctx, &nodepb.OpenKeysRequest{})
			if err != nil {
				return fmt.Errorf("try shares: %w", err)
			}
			verdict, err := showDrill(ctx, a, c, d, out)
			return errors.Join(err, verdict)
		})
	}
	cmd.Flags().StringVarP(&out, "output", "o", "", "`FILE` to write the signed report to")
	return cmd
}

func tryOwnShare(ctx context.Context, a *cli.App, files *ShareReader, path, lower string) error {
	file, err := files.open(path)
	if err != nil {
		return err
	}
	shares, err := file.Encode()
	if err != nil {
		return err
	}
	return a.WithNode(ctx, cli.AsCustodian, func(c *rpc.Client) error {
		var reply *nodepb.TryShareReply
		if lower != "" {
			reply, err = c.Duties.TryShare(ctx, &nodepb.TryLowerShareRequest{Centre: lower, Shares: shares})
		} else {
			reply, err = c.ShareFiles.Try(ctx, &nodepb.TryShareRequest{Shares: shares})
		}
		if err != nil {
			return fmt.Errorf("try share: %w", err)
		}
		var v struct {
			Centre string `json:"centre,omitempty"`
			CA     string `json:"ca,omitempty"`
		}
		var verdict error
		for _, share := range reply.GetShares() {
			state := "newest"
			if share.GetOutdated() {
				state, verdict = "outdated", term.Falsef("a share in %s is outdated: try the file that you collected last", path)
			}
			if share.GetCa() {
				v.CA = state
			} else {
				v.Centre = state
			}
		}
		return errors.Join(a.Print(v, func(w io.Writer) {
			fmt.Fprintf(w, "share of the centre's keys\t%s\nshare of the network's CA\t%s\n", cmp.Or(v.Centre, "none"), cmp.Or(v.CA, "none"))
		}), verdict)
	})
}
