package main

import (
	"cmp"
	"context"
	"crypto"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

func (a *app) unitAgreementCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "agreement",
		Short: "what a unit permits the archive to do with its records (登记备份协议)",
		Long: `A copy is no archive that was transferred. Without an agreement a unit's records are given out only under a request for use, and drills compare
them with their certificates and open nothing. The centre proposes, the unit signs; a later agreement amends the one before.`,
	}
	end := &cobra.Command{Use: "end [UNIT]", Short: "end an agreement or decline a proposal, as the unit or as a registrar", Args: cobra.MaximumNArgs(1)}
	cmd.AddCommand(a.unitAgreementProposeCommand(), a.unitAgreementSignCommand(),
		a.calling(asRegistrar, end, func(ctx context.Context, c *rpc.Client, args []string) error {
			return a.showUnit(c.Registrants.Withdraw(ctx, &nodepb.ApplicationRequest{Id: strings.Join(args, "")}))
		}))
	return cmd
}

func (a *app) showUnit(e *nodepb.UnitEntry, err error) error {
	if err != nil {
		return err
	}
	v := unitViewOf(e)
	return a.Print(v, v.text)
}

func (a *app) unitAgreementProposeCommand() *cobra.Command {
	var req nodepb.ProposeUnitAgreementRequest
	var until string
	cmd := &cobra.Command{Use: "propose UNIT ID", Short: "propose an agreement to a unit, once a second officer has approved", Args: cobra.ExactArgs(2)}
	f := cmd.Flags()
	f.BoolVar(&req.Use, "use", false, "two officers may restore its records without a request for use")
	f.BoolVar(&req.Drills, "drills", false, "drills may open its files, within the node")
	f.StringVar(&until, "until", "", "last `DAY` (default: open end)")
	return a.calling(asRegistrar, cmd, func(ctx context.Context, c *rpc.Client, args []string) (err error) {
		req.Id, req.Agreement = args[0], args[1]
		if req.UntilMillis, err = endMillis("--until", until); err != nil {
			return err
		}
		return a.showUnit(c.Registrants.Propose(ctx, &req))
	})
}

func (a *app) unitAgreementSignCommand() *cobra.Command {
	var said unitAgreementView
	cmd := &cobra.Command{Use: "sign ID", Short: "sign what the centre has proposed, if it permits what you say", Args: cobra.ExactArgs(1)}
	cmd.Flags().BoolVar(&said.Use, "use", false, "it permits restores without a request for use")
	cmd.Flags().BoolVar(&said.Drills, "drills", false, "it permits drills that open files")
	cmd.Flags().StringVar(&said.Until, "until", "", "its last `DAY` (default: open end)")
	return a.calling(asRegistrar, cmd, func(ctx context.Context, c *rpc.Client, args []string) error {
		t, err := a.target.resolve(a.Env, asRegistrar)
		if err != nil {
			return err
		}
		key, err := openSigningKey(t.CredentialDir)
		if err != nil {
			return err
		}
		e, err := c.Registrants.Show(ctx, &nodepb.ShowUnitRequest{})
		if err != nil {
			return err
		}
		p := e.GetUnit().GetProposal()
		if said.ID = args[0]; unitAgreementOf(p) != said {
			return term.Falsef("nothing was signed, for this is proposed: %s", term.Safe(cmp.Or(unitAgreementOf(p).String(), "nothing")))
		}
		signature, err := key.Sign(nil, registry.UnitAgreementStatement(e.GetUnit().GetId(), p), crypto.Hash(0))
		if err != nil {
			return err
		}
		return a.showUnit(c.Registrants.Agree(ctx, &nodepb.AgreeRequest{Signature: signature}))
	})
}

type unitAgreementView struct {
	ID     string `json:"id"`
	Use    bool   `json:"use"`
	Drills bool   `json:"drills"`
	Until  string `json:"until,omitempty"` // the last day
}

func unitAgreementOf(a *registrypb.UnitAgreement) unitAgreementView {
	return unitAgreementView{a.GetId(), a.GetUse(), a.GetDrills(), day(max(a.GetUntilMillis()-1, 0))}
}

// String is empty if there is none.
func (v unitAgreementView) String() string {
	if v.ID == "" {
		return ""
	}
	said := map[bool]string{true: "permitted", false: "not permitted"}
	return fmt.Sprintf("%s until %s: use is %s, drills are %s", v.ID, cmp.Or(v.Until, "further notice"), said[v.Use], said[v.Drills || v.Use])
}
