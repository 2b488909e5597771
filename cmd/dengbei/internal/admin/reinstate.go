package admin

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

func nodeRecoveredCommand(a *cli.App) *cobra.Command {
	return a.WithClient(cli.AsOperator, &cobra.Command{
		Use: "recovered", Short: "after a recovery, list proposed settings and officers, lost receipts, and what cannot return",
	}, func(ctx context.Context, c *rpc.Client, _ []string) error {
		r, err := c.Reinstatement.Show(ctx, &nodepb.ShowReinstatementRequest{})
		if err != nil {
			return err
		}
		return printRecovered(a, r)
	})
}

func nodeReinstateCommand(a *cli.App) *cobra.Command {
	var decline []string
	cmd := a.WithClient(cli.AsOperator, &cobra.Command{
		Use: "reinstate [PROPOSAL...]", Short: "accept proposals after a recovery; the security administrator has to approve", Args: cobra.ArbitraryArgs,
	}, func(ctx context.Context, c *rpc.Client, args []string) error {
		r, err := c.Reinstatement.Decide(ctx, &nodepb.DecideProposalsRequest{Accept: args, Decline: decline})
		if err != nil {
			return err
		}
		return printRecovered(a, r)
	})
	cmd.Flags().StringArrayVar(&decline, "decline", nil, "`PROPOSAL` that is not wanted; once for each")
	return cmd
}

type recoveredView struct {
	Recovered    bool             `json:"recovered"`
	ProfileFound bool             `json:"profile_found"`
	Proposals    []proposalView   `json:"proposals"`
	AuditLogs    []earlierLogView `json:"audit_logs"`
	Receipts     []lostEntryView  `json:"receipts"`
	Gone         []string         `json:"gone"` // what only the lost node had
}

type proposalView struct {
	ID          string `json:"id"`
	Value       string `json:"value"`
	Role        string `json:"role,omitempty"`
	Manual      bool   `json:"manual"`
	MissingFile string `json:"missing_file,omitempty"`

	FurtherRoles []string `json:"further_roles,omitempty"`
}

type earlierLogView struct {
	ServerID   string `json:"server_id"`
	Entries    uint64 `json:"entries"`
	Registered uint64 `json:"registered"`
}

const afterRecovery = `receipts of the last seconds, or of a time without a quorum, may be missing from this list
settings take effect at the next start; officers need "dengbei account add --replace" and "dengbei account reset",
  in a small archive "dengbei account lost ACCOUNT both"`

func printRecovered(a *cli.App, r *nodepb.ReinstatementReply) error {
	v := recoveredView{r.GetRecovered(), r.GetProfileFound(), []proposalView{}, []earlierLogView{}, lostEntryViews(r.GetReceipts()), term.OrEmpty(r.GetGone())}
	for _, p := range r.GetProposals() {
		v.Proposals = append(v.Proposals, proposalView{p.GetId(), p.GetValue(), p.GetRole(), p.GetManual(), p.GetMissingFile(), p.GetFurtherRoles()})
	}
	for _, l := range r.GetAuditLogs() {
		v.AuditLogs = append(v.AuditLogs, earlierLogView{l.GetServerId(), l.GetEntries(), l.GetRegistered()})
	}
	return a.Print(v, func(w io.Writer) {
		if !v.Recovered {
			fmt.Fprintln(w, "this node has finished no recovery")
			return
		}
		if !v.ProfileFound {
			fmt.Fprintln(w, "the settings and officers of the lost node are not known")
		}
		fmt.Fprintln(w, "proposals for dengbei node reinstate:", len(v.Proposals))
		for _, p := range v.Proposals {
			fmt.Fprintf(w, "  %s  %s %s\n", term.Safe(p.ID), term.Safe(strings.Join(append([]string{p.Role}, p.FurtherRoles...), ",")), term.Safe(p.Value))
			if strings.HasPrefix(p.ID, "program:") {
				fmt.Fprintln(w, "    the lost node had it: install it and restart the node, or decline it")
			} else if p.Manual {
				fmt.Fprintln(w, "    had a secret: enter it again, or decline it")
			} else if p.MissingFile != "" {
				fmt.Fprintln(w, "    first provide", term.Safe(p.MissingFile))
			}
		}
		for _, l := range v.AuditLogs {
			fmt.Fprintf(w, "audit log of %s: %d of %d entries are back\n", term.Safe(l.ServerID), l.Entries, l.Registered)
		}
		fmt.Fprintln(w, "receipts whose submissions must be submitted again, unless they were returned or refused:", len(v.Receipts))
		for _, e := range v.Receipts {
			fmt.Fprintf(w, "  %s  %s  %s\n", e.At, term.Safe(e.Actor), term.Safe(e.Object))
		}
		fmt.Fprintln(w, afterRecovery)
		for _, gone := range v.Gone {
			fmt.Fprintln(w, "cannot return:", term.Safe(message.Code("gone."+gone).Label("en")))
		}
	})
}
