package backup

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

func agreementApproveCommand(a *cli.App) *cobra.Command {
	var mutual, all bool
	cmd := &cobra.Command{
		Use:   "approve ID | --all",
		Short: "approve what another centre has proposed",
		Long: `Approve an agreement for this centre. Of a mutual one both directions are approved, whichever of its IDs is given. With --all, one
review approves every proposal that waits for this centre, except amendments.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if all == (len(args) == 1) {
				return term.Usagef("give either the ID of an agreement or --all")
			}
			return a.WithNode(cmd.Context(), cli.AsOperator, func(c *rpc.Client) error {
				if all {
					return approveAll(cmd.Context(), a, c)
				}
				known, g, err := findAgreement(cmd.Context(), c, args[0])
				if err != nil {
					return err
				}
				if g.GetEnded() {
					return fmt.Errorf("agreement %s has ended for good, propose another: %w", g.GetId(), term.ErrFalse)
				}

				if first := firstDirection(known, g); first != nil && (mutual || !cmd.Flags().Changed("mutual")) {
					return putAgreement(cmd.Context(), a, c, first, true, g.GetId())
				}
				return putAgreement(cmd.Context(), a, c, g, mutual, g.GetId())
			})
		},
	}
	a.AddTargetFlags(cmd)
	cmd.Flags().BoolVar(&mutual, "mutual", false, "also propose the opposite direction if there is none; --mutual=false approves only this one")
	cmd.Flags().BoolVar(&all, "all", false, "all that wait for this centre")
	return cmd
}

// firstDirection returns that of the mutual agreement to which g belongs, or nil if it belongs to none.
func firstDirection(known []*registrypb.Agreement, g *registrypb.Agreement) *registrypb.Agreement {
	for _, other := range known {
		switch {
		case registry.Mutual(g, other):
			return g
		case registry.Mutual(other, g):
			return other
		}
	}
	return nil
}

func agreementEndCommand(a *cli.App) *cobra.Command {
	var mutual bool
	cmd := &cobra.Command{
		Use:   "end ID",
		Short: "end an agreement, or decline a proposal; a copy that is held counts until others make up for it",
		Args:  cobra.ExactArgs(1),
	}
	mutualFlag(cmd, &mutual)
	return a.WithClient(cli.AsOperator, cmd, func(ctx context.Context, c *rpc.Client, args []string) error {
		_, g, err := findAgreement(ctx, c, args[0])
		if err != nil {
			return err
		}
		g.Ended = true
		return putAgreement(ctx, a, c, g, mutual, g.GetId())
	})
}

// findAgreement returns the agreements of this centre, and the one with an ID.
func findAgreement(ctx context.Context, c *rpc.Client, id string) ([]*registrypb.Agreement, *registrypb.Agreement, error) {
	reply, err := c.Network.Agreements(ctx, &nodepb.AgreementsRequest{Level: nodepb.ReadLevel_LINEARIZABLE})
	if err != nil {
		return nil, nil, err
	}
	all := reply.GetAgreements()
	i := slices.IndexFunc(all, func(g *registrypb.Agreement) bool { return g.GetId() == id })
	if i < 0 {
		return nil, nil, fmt.Errorf("agreement %s: this centre is no party to one of that name: %w", id, registry.ErrNotFound)
	}
	return all, all[i], nil
}

// approveAll prints every agreement that has not ended, as it stands afterwards.
func approveAll(ctx context.Context, a *cli.App, c *rpc.Client) error {
	me, err := c.Accounts.Me(ctx, &nodepb.MeRequest{})
	if err != nil {
		return err
	}
	current := func() ([]*registrypb.Agreement, error) {
		reply, err := c.Network.Agreements(ctx, &nodepb.AgreementsRequest{Level: nodepb.ReadLevel_LINEARIZABLE})
		return slices.DeleteFunc(reply.GetAgreements(), func(g *registrypb.Agreement) bool {
			expired := g.GetUntilMillis() != 0 && g.GetUntilMillis() <= time.Now().UnixMilli()
			return g.GetEnded() || expired
		}), err
	}
	all, err := current()
	if err != nil {
		return err
	}

	req := &nodepb.AcceptAgreementsRequest{}
	for _, g := range all {
		switch {
		case !registry.WaitsFor(g, me.GetCode()):
		case g.GetAmends() != "":
			a.Note("the amendment %s still waits: approve it by its ID", g.GetId())
		default:
			req.Agreements = append(req.Agreements, g)
		}
	}
	if len(req.GetAgreements()) > 0 {
		if _, err := c.Network.AcceptAgreements(ctx, req); err != nil {
			return err
		}
		if all, err = current(); err != nil {
			return err
		}
	}

	views := make([]agreementView, 0, len(all))
	for _, g := range all {
		views = append(views, agreementOf(g))
	}
	return a.Print(views, func(w io.Writer) {
		if len(views) == 0 {
			fmt.Fprintln(w, "this centre has no agreement, and none is proposed to it")
		}
		for _, v := range views {
			v.text(w)
		}
	})
}
