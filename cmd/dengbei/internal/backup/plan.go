package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/papers/page"
	"dengbei/registry/papers/plan"
)

func planCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "plan",
		Short: "the recovery plan of a centre, on paper (灾难恢复预案)",
		Long: `Print what is needed when a centre is gone. The plan follows from the registry, which every centre has, so that any of them can
print it then. The kit is one page or two for the cupboard: print it again when something on it changes. No secret stands on either.`,
	}
	cmd.AddCommand(planPrintCommand(a), planChangeCommand(a), planShowCommand(a))
	return cmd
}

func fetchPlan(ctx context.Context, c *rpc.Client, code string) (*plan.Plan, error) {
	r, err := c.Recovery.Plan(ctx, &nodepb.RecoveryPlanRequest{Centre: code})
	if err != nil {
		return nil, err
	}
	return recoveryPlanOf(r)
}

func recoveryPlanOf(r *nodepb.RecoveryPlanReply) (*plan.Plan, error) {
	p := &plan.Plan{}
	if err := json.Unmarshal(r.GetPlan(), p); err != nil {
		return nil, fmt.Errorf("plan: %w", err)
	}
	return p, nil
}

func planPrintCommand(a *cli.App) *cobra.Command {
	var out, lang string
	var kit bool
	cmd := a.WithTargetFlags(&cobra.Command{
		Use:   "print [CODE] -o PAGE.html",
		Short: "make a page for printing with the kit and the plan of this centre, or of any other",
		Args:  cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if out == "" {
				return term.Usage(message.New("usage.out_page"))
			}
			return a.WithNode(cmd.Context(), cli.AsOperator, func(c *rpc.Client) error {
				p, err := fetchPlan(cmd.Context(), c, strings.Join(args, ""))
				if err != nil {
					return err
				}
				sheets := plan.Sheets()
				if kit {
					sheets = []plan.Sheet{plan.Kit}
				}
				err = cli.WritePage(out, func(w io.Writer) error { return plan.Render(w, p, lang, sheets...) })
				if errors.Is(err, page.ErrLanguage) {
					return cli.LanguageUsage(err)
				}
				if err != nil {
					return err
				}
				v := struct {
					Centre string `json:"centre"`
					File   string `json:"file"`
				}{p.Centre, out}
				return a.Print(v, func(w io.Writer) {
					fmt.Fprintf(w, "plan of centre %s written to %s: print it, and keep a copy outside the building\n", v.Centre, v.File)
				})
			})
		},
	})
	cmd.Flags().StringVarP(&out, "output", "o", "", "`PAGE.html` to write (required)")
	cmd.Flags().StringVar(&lang, "lang", page.Languages()[0], "`LANGUAGE` of the page: "+strings.Join(page.Languages(), " or "))
	cmd.Flags().BoolVar(&kit, "kit", false, "only the kit, for the cupboard")
	return cmd
}

func planShowCommand(a *cli.App) *cobra.Command {
	return a.WithClient(cli.AsOperator, &cobra.Command{
		Use:   "show [CODE]",
		Short: "show the plan of this centre, or of any other",
		Args:  cobra.MaximumNArgs(1),
	}, func(ctx context.Context, c *rpc.Client, args []string) error {
		p, err := fetchPlan(ctx, c, strings.Join(args, ""))
		if err != nil {
			return err
		}
		return a.Print(p, func(w io.Writer) { printPlan(w, p) })
	})
}

func printPlan(w io.Writer, p *plan.Plan) {
	fmt.Fprintf(w, "centre\t%s %s\n", p.Centre, p.Name)
	for _, list := range []struct {
		name  string
		lines []string
	}{{"contact", p.Contacts}, {"share", p.Shares}, {"note", p.Notes}} {
		for _, l := range list.lines {
			fmt.Fprintf(w, "%s\t%s\n", list.name, term.Safe(l))
		}
	}
	if p.Escrow == nil {
		fmt.Fprintln(w, "keys\tNEVER SPLIT: if this centre is lost, nobody can open a copy")
	} else {
		fmt.Fprintf(w, "keys\tany %d of %d shares of split %d\n", p.Escrow.Threshold, p.Escrow.Shares, p.Escrow.Split)
	}
	for _, c := range p.Copies {
		var holders []string
		for _, h := range c.Holders {
			holders = append(holders, h.Code)
		}
		fmt.Fprintf(w, "copies of %s\t%s\n", c.Repository, strings.Join(holders, ", "))
	}
	if len(p.Contacts) == 0 {
		fmt.Fprintln(w, "nobody is named who is to be called: use `dengbei plan change`")
	}
}

func planChangeCommand(a *cli.App) *cobra.Command {
	var contacts, shares, notes []string
	cmd := a.WithTargetFlags(&cobra.Command{
		Use:   "change --contact TEXT… --share TEXT… --note TEXT…",
		Short: "say who is to be called, and who keeps the shares",
		Long: `Say who is to be called when this centre is gone, who keeps which share of its keys, and what else is to be known. What is given takes the
place of all of its kind; what is not given stays. Every centre of the network can read it: that is what it is for. Functions with the number
of an office last longer than names.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			changed := cmd.Flags().Changed
			if !changed("contact") && !changed("share") && !changed("note") {
				return term.Usagef("give --contact, --share or --note, each as often as needed")
			}
			return a.WithNode(cmd.Context(), cli.AsOperator, func(c *rpc.Client) error {
				p, err := fetchPlan(cmd.Context(), c, "")
				if err != nil {
					return err
				}
				for flag, list := range map[string][2]*[]string{"contact": {&p.Contacts, &contacts}, "share": {&p.Shares, &shares}, "note": {&p.Notes, &notes}} {
					if changed(flag) {
						*list[0] = *list[1]
					}
				}
				r, err := c.Recovery.ChangePlan(cmd.Context(), &nodepb.ChangePlanRequest{Contacts: p.Contacts, Shares: p.Shares, Notes: p.Notes})
				if err != nil {
					return fmt.Errorf("change plan: %w", err)
				}
				if p, err = recoveryPlanOf(r); err != nil {
					return err
				}
				return a.Print(p, func(w io.Writer) {
					printPlan(w, p)
					fmt.Fprintln(w, "next\tprint the kit anew: `dengbei plan print --kit`")
				})
			})
		},
	})
	f := cmd.Flags()
	f.StringArrayVar(&contacts, "contact", nil, "`WHO` is to be called, with a number; once per contact, in order")
	f.StringArrayVar(&shares, "share", nil, "`WHO` keeps which share; once per share")
	f.StringArrayVar(&notes, "note", nil, "`WHAT` else is to be known")
	return cmd
}
