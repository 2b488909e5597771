package registrant

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/papers/supervision"
)

func supervisionCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{Use: "supervision", Short: "checks (督促检查) of units and lower centres, assessments (能力评估), and evidence for an assessor"}
	cmd.AddCommand(supervisionAddCommand(a), centresCommand(a), dossierCommand(a), verifyDossierCommand(a),
		a.WithClient(cli.AsRegistrar, &cobra.Command{Use: "list", Short: "list checks and assessments, the newest first"},
			func(ctx context.Context, c *rpc.Client, _ []string) error { return listMatters(ctx, a, c) }),
		a.WithClient(cli.AsRegistrar, &cobra.Command{Use: "show ID", Short: "show one with all its steps", Args: cobra.ExactArgs(1)},
			func(ctx context.Context, c *rpc.Client, args []string) error {
				reply, err := c.Supervision.Show(ctx, &nodepb.ShowMatterRequest{Id: args[0]})
				return printMatter(a, reply, err)
			}))
	return cmd
}

func supervisionAddCommand(a *cli.App) *cobra.Command {
	var step nodepb.MatterStep
	var until, sheet string
	var seen uint32
	for _, id := range supervision.Requirements() {
		sheet += "\n  " + id + " " + supervision.Words(id, "en")
	}
	cmd := a.WithClient(cli.AsRegistrar, &cobra.Command{
		Use: "add KIND UNIT|CENTRE|ID --text TEXT", Short: "begin a check or an assessment, or take its next step", Args: cobra.ExactArgs(2),
		Long: `A check goes: plan, finding, notice (限期整改), reply, closure. An assessment goes: assessment, a rating of each requirement, closure.
The first step names the unit, or for a check the code of a lower centre; the others name the ID that it has printed.
No step is changed afterwards. The requirements:
` + sheet,
	}, func(ctx context.Context, c *rpc.Client, args []string) (err error) {
		if step.UntilMillis, err = cli.DayMillis("--until", until); err != nil {
			return err
		}
		if step.Kind = args[0]; until != "" {
			step.UntilMillis += (24*time.Hour - time.Second).Milliseconds()
		}
		req := &nodepb.AddStepRequest{Unit: args[1], Step: &step}
		if !slices.Contains(supervision.Next(""), args[0]) {
			m, err := c.Supervision.Show(ctx, &nodepb.ShowMatterRequest{Id: args[1]})
			if err != nil {
				return err
			}
			req = &nodepb.AddStepRequest{Id: m.GetId(), Seen: cmp.Or(seen, uint32(len(m.GetSteps()))), Step: &step}
		}
		reply, err := c.Supervision.Add(ctx, req)
		return printMatter(a, reply, err)
	})
	f := cmd.Flags()
	f.StringVar(&step.Text, "text", "", "what is planned, found, demanded, done or concluded: a `TEXT` (required)")
	f.StringVar(&until, "until", "", "last `DAY` of a plan or a notice, as 2027-03-31")
	f.StringVar(&step.Requirement, "requirement", "", "`NUMBER` of what a rating is about")
	f.StringVar(&step.Result, "result", "", "`RESULT` of a rating: "+strings.Join(supervision.Results(), ", "))
	f.Uint32Var(&seen, "seen", 0, "`NUMBER` of steps that you have read: it is refused if there are more")
	f.StringArrayVar(&step.Evidence, "evidence", nil, "registration `NUMBER` of a record of the unit; may be repeated")
	return cmd
}

type matterView struct {
	ID    string     `json:"id"`
	Unit  string     `json:"unit"`
	By    string     `json:"authority"`
	State string     `json:"state"`
	Steps []stepView `json:"steps"`
}

type stepView struct {
	Kind        string   `json:"kind"`
	At          string   `json:"at"`
	By          string   `json:"by"`
	Text        string   `json:"text"`
	Until       string   `json:"until,omitempty"`
	Requirement string   `json:"requirement,omitempty"`
	Result      string   `json:"result,omitempty"`
	Evidence    []string `json:"evidence,omitempty"`
}

func matterOf(m *nodepb.Matter) matterView {
	v := matterView{ID: m.GetId(), Unit: m.GetUnit(), By: m.GetAuthority(), State: m.GetState()}
	for _, s := range m.GetSteps() {
		v.Steps = append(v.Steps, stepView{s.GetKind(), term.Instant(s.GetAtMillis()), s.GetBy(), s.GetText(), term.Instant(s.GetUntilMillis()),
			s.GetRequirement(), s.GetResult(), s.GetEvidence()})
	}
	return v
}

func (v matterView) print(w io.Writer) {
	fmt.Fprintf(w, "%s  %s  stands at its %s\n", v.ID, term.Safe(v.Unit), term.Safe(v.State))
	for _, s := range v.Steps {
		if s.Until != "" {
			s.Until = "until " + s.Until
		}
		words := slices.DeleteFunc(append([]string{s.At, s.Kind, s.Requirement, s.Result, s.Until, "by " + s.By + ":", s.Text}, s.Evidence...),
			func(s string) bool { return s == "" })
		fmt.Fprintf(w, "  %s\n", term.Safe(strings.Join(words, " ")))
	}
}

func printMatter(a *cli.App, m *nodepb.Matter, err error) error {
	if err != nil {
		return err
	}
	v := matterOf(m)
	return a.Print(v, v.print)
}

func listMatters(ctx context.Context, a *cli.App, c *rpc.Client) error {
	req := &nodepb.ListMattersRequest{}
	all, err := cli.ListAll(ctx, c.Supervision.List, req, &req.After, (*nodepb.ListMattersReply).GetMatters, matterOf)
	if err != nil {
		return err
	}
	return a.Print(map[string]any{"matters": all}, func(w io.Writer) {
		if len(all) == 0 {
			fmt.Fprintln(w, "there is no check and no assessment")
		}
		for _, v := range all {
			v.print(w)
		}
	})
}
