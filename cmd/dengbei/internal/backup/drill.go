package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dengbei/chunkstore/digest"
	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/papers/drill"
	"dengbei/registry/papers/page"
	"dengbei/registry/tlog"
)

func drillCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "drill",
		Short: "what was tried of the way back from a disaster, with signed reports (演练)",
		Long: `On schedule (drill_every), a node gets records back from each centre with copies, as if everything at home were gone, and compares them with
their certificates. Officers try their shares of the keys with "dengbei escrow try". What came of it is a report that the centre signs and the
registry keeps.`,
	}
	cmd.AddCommand(drillListCommand(a), drillShowCommand(a), drillPrintCommand(a), drillRunCommand(a))
	return cmd
}

// drillView is a drill as the program prints it.
type drillView struct {
	ID         string        `json:"id"`
	Centre     string        `json:"centre"`
	Registered string        `json:"registered_at"`
	SHA256     string        `json:"sha256"`
	Result     string        `json:"result,omitempty"`  // back, failed or not_run; absent if this centre's keys do not open the report
	Problem    string        `json:"problem,omitempty"` // why the report does not count
	File       string        `json:"file,omitempty"`
	Report     *drill.Report `json:"report,omitempty"`
	Grades     []gradeView   `json:"grades,omitempty"`
}

// gradeView says how the measured figures stand to a grade.
type gradeView struct {
	Standard string `json:"standard"`
	Grade    int    `json:"grade"`
	RPO      string `json:"rpo"` // met, not_met or not_measured
	RTO      string `json:"rto"`
}

// drillOf holds a report to the digest that is registered, and to the policy.
func drillOf(d *nodepb.Drill, policy *tlog.Policy) (drillView, error) {
	v := drillView{ID: d.GetId(), Centre: d.GetCentre(), Registered: term.Instant(d.GetRegisteredAtMillis()), SHA256: fmt.Sprintf("%x", d.GetSha256())}
	if len(d.GetReport()) == 0 {
		return v, nil
	}
	if sum := digest.Of(d.GetReport()).Hex(); sum != v.SHA256 {
		return v, term.Falsef("drill %s: the report has SHA-256 %s, registered is %s", v.ID, sum, v.SHA256)
	}
	r, err := drill.Verify(d.GetReport(), policy)
	if err != nil {
		return v, term.Falsef("drill %s: %w", v.ID, err)
	}
	v.Report, v.Result = r, string(r.Result())
	if r.Kind == drill.Copies {
		for _, g := range drill.Grades() {
			rpo, rto := r.Against(g)
			v.Grades = append(v.Grades, gradeView{drill.Edition, g.Level, string(rpo), string(rto)})
		}
	}
	return v, nil
}

func (v drillView) text(w io.Writer) {
	if v.Report == nil {
		fmt.Fprintf(w, "drill %s of %s, registered %s: only that centre and those above it can open the report\n", v.ID, v.Centre, v.Registered)
		return
	}
	lead, err := drill.Lead(v.Report, "en")
	if err != nil {
		lead = v.Result
	}
	fmt.Fprintf(w, "drill %s\n%s\n", v.ID, lead)
	for _, t := range v.Report.Trials {
		switch {
		case t.Repository != "":
		case v.Report.Kind == drill.Copies && !v.Report.Whole && t.Result == drill.Back:
			t.Repository = fmt.Sprint(t.Records, " repositories")
		default:
			t.Repository = "summed up"
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", t.Result, t.Repository, t.Holder, t.Record, term.Safe(strings.TrimSpace(string(t.Cause)+" "+t.Detail)))
		if t.DestroyedItems > 0 {
			fmt.Fprintf(w, "\titems destroyed by order: %d\n", t.DestroyedItems)
		}
	}
	if worst, ok := v.Report.RPO(); ok {
		fmt.Fprintf(w, "the longest time that something registered had no copy elsewhere: %s; %d backups have none\n",
			worst.Round(time.Second), v.Report.Exposed.Uncopied)
	}
	if all, back, ok := v.Report.RTO(); ok && back {
		fmt.Fprintf(w, "all data were back after %s\n", all.Round(time.Second))
	}
	if v.File != "" {
		fmt.Fprintf(w, "the signed report is in %s\n", v.File)
	}
}

// wrong is the verdict of a drill for the exit status.
func (v drillView) wrong() error {
	switch drill.Result(v.Result) {
	case drill.Failed:
		return term.Falsef("drill %s failed: see what did not come back, and run `dengbei backup check` at the centre that is named", v.ID)
	case drill.NotRun:
		return fmt.Errorf("drill %s: not everything was tried", v.ID)
	}
	return nil
}

func networkPolicy(ctx context.Context, c *rpc.Client) (*tlog.Policy, error) {
	p, err := c.Network.Policy(ctx, &nodepb.PolicyRequest{})
	if err != nil {
		return nil, fmt.Errorf("policy: %w", err)
	}
	return tlog.ParsePolicy(p.GetPolicy())
}

func drillListCommand(a *cli.App) *cobra.Command {
	req := &nodepb.ListDrillsRequest{}
	cmd := a.WithClient(cli.AsOperator, &cobra.Command{
		Use:   "list",
		Short: "list drills, the newest first",
	}, func(ctx context.Context, c *rpc.Client, _ []string) error {
		policy, err := networkPolicy(ctx, c)
		if err != nil {
			return err
		}
		r, err := c.Drills.List(ctx, req)
		if err != nil {
			return fmt.Errorf("list drills: %w", err)
		}
		v := struct {
			Drills []drillView `json:"drills"`
		}{[]drillView{}}
		for _, d := range r.GetDrills() {
			one, err := drillOf(d, policy)
			if err != nil { // the others may be good
				one.Problem = err.Error()
			}
			v.Drills = append(v.Drills, one)
		}
		return a.Print(v, func(w io.Writer) {
			fmt.Fprintln(w, "DRILL\tREGISTERED\tOF\tRESULT\tTRIALS")
			for _, d := range v.Drills {
				if d.Report == nil {
					state := "sealed"
					if d.Problem != "" {
						state = "NOT GOOD: " + term.Safe(d.Problem)
					}
					fmt.Fprintf(w, "%s\t%s\t\t%s\t\n", d.ID, d.Registered, state)
					continue
				}
				trials := d.Report.Count(drill.Back) + d.Report.Count(drill.Failed) + d.Report.Count(drill.NotRun)
				fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%d\n", d.ID, d.Registered, d.Report.Kind, d.Result, trials)
			}
		})
	})
	cmd.Flags().StringVar(&req.Centre, "centre", "", "`CODE` of a centre below this one (default: this one)")
	cmd.Flags().Uint32Var(&req.Limit, "limit", 100, "list at most so many")
	return cmd
}

func drillShowCommand(a *cli.App) *cobra.Command {
	req := &nodepb.ShowDrillRequest{}
	var out string
	cmd := a.WithTargetFlags(&cobra.Command{
		Use:   "show [DRILL]",
		Short: "show a drill, the newest if none is named, and keep its signed report",
		Args:  cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			req.Id = strings.Join(args, "")
			return a.WithNode(cmd.Context(), cli.AsOperator, func(c *rpc.Client) error {
				d, err := c.Drills.Show(cmd.Context(), req)
				if err != nil {
					return err
				}
				_, err = showDrill(cmd.Context(), a, c, d, out)
				return err
			})
		},
	})
	cmd.Flags().StringVar(&req.Centre, "centre", "", "`CODE` of a centre below this one (default: this one)")
	cmd.Flags().StringVarP(&out, "output", "o", "", "`FILE` to write the signed report to")
	return cmd
}

// showDrill prints a drill and returns what it comes to.
func showDrill(ctx context.Context, a *cli.App, c *rpc.Client, d *nodepb.Drill, out string) (verdict, err error) {
	policy, err := networkPolicy(ctx, c)
	if err != nil {
		return nil, err
	}
	v, err := drillOf(d, policy)
	if err != nil {
		return nil, err
	}
	if out != "" && v.Report == nil {
		return nil, fmt.Errorf("drill %s: only centre %s and those above it can open the report", v.ID, v.Centre)
	}
	if out != "" {
		if err := cli.WriteFileDurable(out, d.GetReport(), 0o644, true); err != nil {
			return nil, err
		}
		v.File = out
	}
	return v.wrong(), a.Print(v, v.text)
}

func drillPrintCommand(a *cli.App) *cobra.Command {
	var policyFile, out, lang string
	cmd := &cobra.Command{
		Use:   "print REPORT --policy FILE -o PAGE.html",
		Short: "make a page for printing from a signed report (演练报告); needs no node and no network",
		Args:  cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			if policyFile == "" || out == "" {
				return term.Usage(message.New("usage.policy_and_page"))
			}
			raw, err := os.ReadFile(args[0])
			if err != nil {
				return fmt.Errorf("read report: %w", err)
			}
			policy, err := cli.ReadPolicy(policyFile)
			if err != nil {
				return err
			}
			r, err := drill.Verify(raw, policy)
			if err != nil {
				return term.Falsef("report %s: %w", args[0], err)
			}
			err = cli.WritePage(out, func(w io.Writer) error { return drill.Render(w, raw, r, cli.AreaOf(r.Centre), lang) })
			if errors.Is(err, page.ErrLanguage) {
				return cli.LanguageUsage(err)
			}
			if err != nil {
				return err
			}
			v := struct {
				ID   string `json:"id"`
				File string `json:"file"`
			}{r.ID, out}
			return a.Print(v, func(w io.Writer) { fmt.Fprintf(w, "report of drill %s written to %s\n", v.ID, v.File) })
		},
	}
	cmd.Flags().StringVar(&policyFile, "policy", "", "policy `FILE` with the keys to trust (required)")
	cmd.Flags().StringVarP(&out, "output", "o", "", "`PAGE.html` to write (required)")
	cmd.Flags().StringVar(&lang, "lang", page.Languages()[0], "`LANGUAGE` of the page: "+strings.Join(page.Languages(), " or "))
	return cmd
}

func drillRunCommand(a *cli.App) *cobra.Command {
	req := &nodepb.RunDrillRequest{}
	var out string
	cmd := a.WithClient(cli.AsOperator, &cobra.Command{
		Use:   "run",
		Short: "get records back from all centres with copies now",
		Long: `Get one record back from each centre with copies, as if everything here were gone, compare it with its certificate, and register a signed
report. With --whole all records come back, which measures how long a recovery would take; that needs as much free room as the largest
repository has, and the lines of the centres for as long. Nothing of it is kept.

The exit status is 1 if something did not come back, and 3 if a centre did not answer.`,
	}, func(ctx context.Context, c *rpc.Client, _ []string) error {
		stream, err := c.Drills.Run(ctx, req)
		if err != nil {
			return err
		}
		p := a.NewProgress("drilling", 0, false)
		defer p.End()
		for {
			r, err := stream.Recv()
			if errors.Is(err, io.EOF) {
				err = errors.New("the node ended without a report: look at `dengbei drill list`")
			}
			if err != nil {
				return fmt.Errorf("drill: %w", err)
			}
			if r.GetDrill() == nil {
				p.Phase("drilling: "+term.Safe(r.GetTrying()), 0, 0)
				continue
			}
			p.End()
			verdict, err := showDrill(ctx, a, c, r.GetDrill(), out)
			return errors.Join(err, verdict)
		}
	})
	cmd.Flags().BoolVar(&req.Whole, "whole", false, "get everything back, not one drawn record from each")
	cmd.Flags().StringVarP(&out, "output", "o", "", "`FILE` to write the signed report to")
	return cmd
}
