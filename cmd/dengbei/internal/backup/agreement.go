package backup

import (
	"context"
	"fmt"
	"io"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/internal/upload"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

func agreementCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "agreement",
		Short: "backup agreements between centres (登记备份协议)",
		Long: `An agreement binds once both centres have said so: one proposes it, the other approves it, each at its own node. Until then
nobody fetches anything. Other terms are another agreement, proposed with --amends: the old one binds until both have approved that, and it
begins. For units see "registrant agreement", for archives without a node "shipment".`,
	}
	cmd.AddCommand(agreementProposeCommand(a), agreementListCommand(a), agreementApproveCommand(a), agreementEndCommand(a))
	return cmd
}

// agreementTerms are what the flags say of an agreement.
type agreementTerms struct {
	*registrypb.Agreement
	from, until string
}

func (g *agreementTerms) add(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&g.Owner, "owner", "", "`CODE` of the centre whose backups are held (required)")
	f.StringVar(&g.Holder, "holder", "", "`CODE` of who holds them (required)")
	f.StringVar(&g.Class, "class", upload.DefaultClass, "protection class")
	f.StringVar(&g.from, "from", "", "first `DAY`, as 2026-01-31 (default: at once)")
	f.StringVar(&g.until, "until", "", "last `DAY` (default: open end)")
	f.StringVar(&g.Amends, "amends", "", "`ID` of the agreement whose place it takes")
}

func (g *agreementTerms) complete(id string) (err error) {
	if g.Id = id; g.Owner == "" || g.Holder == "" {
		return term.Usagef("give --owner and --holder")
	}
	if g.FromMillis, err = cli.DayMillis("--from", g.from); err == nil {
		g.UntilMillis, err = cli.EndMillis("--until", g.until)
	}
	return err
}

func agreementProposeCommand(a *cli.App) *cobra.Command {
	var mutual bool
	g := agreementTerms{Agreement: &registrypb.Agreement{}}
	cmd := a.WithTargetFlags(&cobra.Command{
		Use:   "propose ID --owner CODE --holder CODE --class CLASS",
		Short: "propose that a centre holds another's backups",
		Long: `Propose that the holder keeps the owner's backups of one class from a day on. Run it at either of the two; the other one
approves. Said by both, it is an approval by both.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := g.complete(args[0]); err != nil {
				return err
			}
			return a.WithNode(cmd.Context(), cli.AsOperator, func(c *rpc.Client) error { return putAgreement(cmd.Context(), a, c, g.Agreement, mutual, args[0]) })
		},
	})
	g.add(cmd)
	mutualFlag(cmd, &mutual)
	return cmd
}

func mutualFlag(cmd *cobra.Command, mutual *bool) {
	cmd.Flags().BoolVar(mutual, "mutual", false, "also the opposite direction, whose ID ends with -r")
}

// putAgreement says something of an agreement, and prints both directions of a mutual one, first the one with the ID that was asked for.
func putAgreement(ctx context.Context, a *cli.App, c *rpc.Client, g *registrypb.Agreement, mutual bool, id string) error {
	reply, err := c.Network.PutAgreement(ctx, &nodepb.PutAgreementRequest{Agreement: g, Mutual: mutual})
	if err != nil {
		return fmt.Errorf("agreement %s: %w", id, err)
	}
	asked, opposite := reply.GetAgreement(), reply.GetOpposite()
	if opposite.GetId() == id {
		asked, opposite = opposite, asked
	}

	v := agreementOf(asked)
	if opposite != nil {
		v.Opposite = new(agreementOf(opposite))
	}
	return a.Print(v, v.text)
}

func agreementListCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "list",
		Short: "list the agreements of this centre",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.WithNode(cmd.Context(), cli.AsOperator, func(c *rpc.Client) error {
				reply, err := c.Network.Agreements(cmd.Context(), &nodepb.AgreementsRequest{})
				if err != nil {
					return err
				}
				all := make([]agreementView, 0, len(reply.GetAgreements()))
				for _, g := range reply.GetAgreements() {
					all = append(all, agreementOf(g))
				}
				return a.Print(all, func(w io.Writer) {
					t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
					fmt.Fprintln(t, "ID\tOWNER\tHOLDER\tCLASS\tFROM\tUNTIL\tSTATE\tAMENDS\tBY MEDIA")
					for _, v := range all {
						fmt.Fprintf(t, "%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\n", v.ID, v.Owner, v.Holder, v.Class, v.From, v.Until, v.State, v.Amends, term.Safe(v.ByMedia))
					}
					t.Flush()
				})
			})
		},
	}
	a.AddTargetFlags(cmd)
	return cmd
}

// agreementView is an agreement as the program prints it.
type agreementView struct {
	ID      string `json:"id"`
	Owner   string `json:"owner"`
	Holder  string `json:"holder"`
	Class   string `json:"class"`
	From    string `json:"from,omitempty"`
	Until   string `json:"until,omitempty"` // the last day
	Amends  string `json:"amends,omitempty"`
	ByMedia string `json:"by_media,omitempty"` // name of the holder
	State   string `json:"state"`              // "in force", "ended", "not in force at this time", "waits for CODE"

	Opposite *agreementView `json:"opposite,omitempty"` // of a mutual one that was just proposed, approved or ended
}

func (v agreementView) text(w io.Writer) {
	fmt.Fprintf(w, "agreement %s: %s holds %s for %s: %s\n", v.ID, v.Holder, v.Class, v.Owner, v.State)
	if v.Opposite != nil {
		v.Opposite.text(w)
	}
}

func agreementOf(g *registrypb.Agreement) agreementView {
	v := agreementView{ID: g.GetId(), Owner: g.GetOwner(), Holder: g.GetHolder(), Class: g.GetClass(), From: cli.FormatDay(g.GetFromMillis())}
	v.Amends, v.ByMedia = g.GetAmends(), g.GetByMedia().GetName()
	if end := g.GetUntilMillis(); end != 0 {
		v.Until = cli.FormatDay(end - 1)
	}
	switch {
	case g.GetEnded():
		v.State = "ended"
	case g.GetOwnerApprovedAtMillis() == 0 && g.GetHolderApprovedAtMillis() == 0:
		v.State = "waits for " + g.GetOwner() + " and " + g.GetHolder()
	case g.GetOwnerApprovedAtMillis() == 0:
		v.State = "waits for " + g.GetOwner()
	case g.GetHolderApprovedAtMillis() == 0:
		v.State = "waits for " + g.GetHolder()
	case registry.InForce(g, time.Now().UnixMilli()):
		v.State = "in force"
	default:
		v.State = "not in force at this time"
	}
	return v
}
