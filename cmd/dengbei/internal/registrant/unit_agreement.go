package registrant

import (
	"cmp"
	"context"
	"crypto"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

func unitAgreementCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "agreement",
		Short: "what a unit permits the archive to do with its records (登记备份协议)",
		Long: `A copy is no archive that was transferred. Without an agreement a unit's records are given out only under a request for use, and drills compare
them with their certificates and open nothing. The centre proposes, the unit signs; a later agreement amends the one before.

With --keep-daily the agreement also has a retention rule for the unit's series. Versions that it does not keep expire, and are deleted at
every centre without an appraisal. Without a rule, all versions stay.

--custody names the custody model. With distributed, the unit keeps custody. With central-at-registration or central-at-term, its records
become due for "dengbei record transfer" once they are registered, or in the year in which their transfer term ends.`,
	}
	end := &cobra.Command{Use: "end [UNIT]", Short: "end an agreement or decline a proposal, as the unit or as a registrar", Args: cobra.MaximumNArgs(1)}
	cmd.AddCommand(unitAgreementProposeCommand(a), unitAgreementSignCommand(a),
		a.WithClient(cli.AsRegistrar, end, func(ctx context.Context, c *rpc.Client, args []string) error {
			reply, err := c.Registrants.Withdraw(ctx, &nodepb.ApplicationRequest{Id: strings.Join(args, "")})
			return showUnit(a, reply, err)
		}))
	return cmd
}

func showUnit(a *cli.App, e *nodepb.UnitEntry, err error) error {
	if err != nil {
		return err
	}
	v := unitViewOf(e)
	return a.Print(v, v.text)
}

func unitAgreementProposeCommand(a *cli.App) *cobra.Command {
	var req nodepb.ProposeUnitAgreementRequest
	var until string
	var keep retentionView
	cmd := &cobra.Command{Use: "propose UNIT ID", Short: "propose an agreement to a unit, once a second officer has approved", Args: cobra.ExactArgs(2)}
	f := cmd.Flags()
	f.BoolVar(&req.Use, "use", false, "two officers may restore its records without a request for use")
	f.BoolVar(&req.Drills, "drills", false, "drills may open its files, within the node")
	f.StringVar(&until, "until", "", "last `DAY` (default: open end)")
	addCustodyFlag(cmd, &req.Custody)
	keep.addFlags(cmd)
	return a.WithClient(cli.AsRegistrar, cmd, func(ctx context.Context, c *rpc.Client, args []string) (err error) {
		req.Id, req.Agreement = args[0], args[1]
		if keep != (retentionView{}) {
			if keep.Daily == 0 {
				return term.Usagef("a retention rule needs --keep-daily, of at least 1")
			}
			req.Retention = &registrypb.RetentionRule{Daily: keep.Daily, Weekly: keep.Weekly, Monthly: keep.Monthly, Yearly: keep.Yearly}
		}
		if req.UntilMillis, err = cli.EndMillis("--until", until); err != nil {
			return err
		}
		reply, err := c.Registrants.Propose(ctx, &req)
		return showUnit(a, reply, err)
	})
}

func unitAgreementSignCommand(a *cli.App) *cobra.Command {
	var said unitAgreementView
	cmd := &cobra.Command{Use: "sign ID", Short: "sign what the centre has proposed, if it permits what you say", Args: cobra.ExactArgs(1)}
	cmd.Flags().BoolVar(&said.Use, "use", false, "it permits restores without a request for use")
	cmd.Flags().BoolVar(&said.Drills, "drills", false, "it permits drills that open files")
	cmd.Flags().StringVar(&said.Until, "until", "", "its last `DAY` (default: open end)")
	addCustodyFlag(cmd, &said.Custody)
	said.Retention.addFlags(cmd)
	return a.WithClient(cli.AsRegistrar, cmd, func(ctx context.Context, c *rpc.Client, args []string) error {
		t, err := a.Target.Resolve(a.Env, cli.AsRegistrar)
		if err != nil {
			return err
		}
		key, err := cli.OpenSigningKey(t.CredentialDir)
		if err != nil {
			return err
		}
		e, err := c.Registrants.Show(ctx, &nodepb.ShowUnitRequest{})
		if err != nil {
			return err
		}
		p := e.GetUnit().GetProposal()
		if said.Custody == registry.CustodyDistributed {
			said.Custody = ""
		}
		if p == nil {
			return term.Falsef("nothing was signed: no agreement is proposed. Two officers of the centre must propose it first")
		}
		if said.ID = args[0]; unitAgreementOf(p) != said {
			return term.Falsef("nothing was signed, because the proposal differs: %s", term.Safe(unitAgreementOf(p).String()))
		}
		signature, err := key.Sign(nil, registry.UnitAgreementStatement(e.GetUnit().GetId(), p), crypto.Hash(0))
		if err != nil {
			return err
		}
		reply, err := c.Registrants.Agree(ctx, &nodepb.AgreeRequest{Signature: signature})
		return showUnit(a, reply, err)
	})
}

type unitAgreementView struct {
	ID      string `json:"id"`
	Use     bool   `json:"use"`
	Drills  bool   `json:"drills"`
	Until   string `json:"until,omitempty"`   // the last day
	Custody string `json:"custody,omitempty"` // empty: distributed

	Retention retentionView `json:"retention,omitzero"`
}

func addCustodyFlag(cmd *cobra.Command, custody *string) {
	cmd.Flags().StringVar(custody, "custody", "", "custody `MODEL`: distributed, central-at-registration or central-at-term (default: distributed)")
}

// retentionView is the retention rule for a unit's series; zero if there is none.
type retentionView struct {
	Daily   uint32 `json:"daily"`
	Weekly  uint32 `json:"weekly"`
	Monthly uint32 `json:"monthly"`
	Yearly  uint32 `json:"yearly"`
}

func (v *retentionView) addFlags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.Uint32Var(&v.Daily, "keep-daily", 0, "every version of a series is kept for so many `DAYS` (default: none expires)")
	f.Uint32Var(&v.Weekly, "keep-weekly", 0, "the first version of each week is kept for so many `WEEKS`")
	f.Uint32Var(&v.Monthly, "keep-monthly", 0, "the first version of each month is kept for so many `MONTHS`")
	f.Uint32Var(&v.Yearly, "keep-yearly", 0, "the first version of each year is kept for so many `YEARS`")
}

func unitAgreementOf(a *registrypb.UnitAgreement) unitAgreementView {
	r := a.GetRetention()
	return unitAgreementView{a.GetId(), a.GetUse(), a.GetDrills(), cli.FormatDay(max(a.GetUntilMillis()-1, 0)), a.GetCustody(),
		retentionView{r.GetDaily(), r.GetWeekly(), r.GetMonthly(), r.GetYearly()}}
}

// String is empty if there is none.
func (v unitAgreementView) String() string {
	if v.ID == "" {
		return ""
	}
	said := map[bool]string{true: "permitted", false: "not permitted"}
	text := fmt.Sprintf("%s until %s: use is %s, drills are %s", v.ID, cmp.Or(v.Until, "further notice"), said[v.Use], said[v.Drills || v.Use])
	if v.Custody != "" {
		text += "; --custody " + v.Custody
	}
	if r := v.Retention; r != (retentionView{}) {
		text += fmt.Sprintf("; versions of series expire by --keep-daily %d --keep-weekly %d --keep-monthly %d --keep-yearly %d", r.Daily, r.Weekly,
			r.Monthly, r.Yearly)
	}
	return text
}
