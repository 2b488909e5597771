package admin

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/registry/text/divisionlist"
)

func divisionCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{Use: "division", Short: "the table of administrative divisions, which says who is above whom"}
	cmd.AddCommand(divisionListCommand(a), divisionImportCommand(a), divisionSetCommand(a), divisionConsentCommand(a), divisionWithdrawCommand(a),
		divisionCentresCommand(a), divisionCloseCommand(a), divisionTakeOverCommand(a))
	return cmd
}

type divisionView struct {
	Code      string `json:"code"`
	Name      string `json:"name"`
	Level     string `json:"level"`
	Parent    string `json:"parent,omitempty"`
	Until     uint32 `json:"until,omitempty"`
	Successor string `json:"successor,omitempty"`
}

func divisionViews(rows []*registrypb.Division) []divisionView {
	views := []divisionView{}
	for _, r := range rows {
		views = append(views, divisionView{r.GetCode(), r.GetName(), registry.Level(r.GetLevel()).String(), r.GetParent(), r.GetUntil(), r.GetSuccessor()})
	}
	return views
}

func (v divisionView) String() string {
	line := fmt.Sprintf("%s\t%s\t%s\t%s", v.Code, v.Level, v.Parent, term.Safe(v.Name))
	if v.Until != 0 {
		line += fmt.Sprintf(", until %d", v.Until)
	}
	if v.Successor != "" {
		line += ", now " + v.Successor
	}
	return line
}

type moveView struct {
	Code      string `json:"code"`
	From      string `json:"from"`
	To        string `json:"to"`
	Consented bool   `json:"consented"`
}

func moveViews(moves []*nodepb.DivisionMove) []moveView {
	views := []moveView{}
	for _, m := range moves {
		views = append(views, moveView{m.GetCode(), m.GetFrom(), m.GetTo(), m.GetConsented()})
	}
	return views
}

func printMoves(w io.Writer, moves []moveView) {
	for _, m := range moves {
		consent := "its consent is needed"
		if m.Consented {
			consent = "it has consented"
		}
		fmt.Fprintf(w, "centre %s moves from %s to %s; %s\n", m.Code, term.Safe(m.From), term.Safe(m.To), consent)
	}
}

func divisionListCommand(a *cli.App) *cobra.Command {
	var area string
	cmd := a.WithClient(cli.AsOperator, &cobra.Command{
		Use: "list [--area CODE]", Short: "list the divisions, and the change that waits for consent",
	}, func(ctx context.Context, c *rpc.Client, _ []string) error {
		r, err := c.Divisions.List(ctx, &nodepb.ListDivisionsRequest{Area: area})
		if err != nil {
			return fmt.Errorf("list divisions: %w", err)
		}
		v := struct {
			Divisions []divisionView `json:"divisions"`
			Waiting   []divisionView `json:"waiting"`
			Moves     []moveView     `json:"moves"`
		}{divisionViews(r.GetDivisions()), divisionViews(r.GetWaiting()), moveViews(r.GetMoves())}
		return a.Print(v, func(w io.Writer) {
			fmt.Fprintln(w, "CODE\tLEVEL\tPARENT\tNAME")
			for _, d := range v.Divisions {
				fmt.Fprintln(w, d)
			}
			printMoves(w, v.Moves)
		})
	})
	cmd.Flags().StringVar(&area, "area", "", "only the division with this `CODE` and all below it")
	return cmd
}

func divisionImportCommand(a *cli.App) *cobra.Command {
	var area string
	var dryRun bool
	cmd := a.WithTargetFlags(&cobra.Command{
		Use: "import FILE [--area CODE] [--dry-run]", Short: "import a list of divisions, or a year's changes, from CSV or XLSX",
		Long: `Import a list with the columns 代码 and 名称, and optionally 上级代码, 级别, 状态, 弃用时间 and 新代码. Run it at the centre with the CA; a second
officer approves. A change that gives other members new superiors or a successor waits until each has run "network division consent".
Divisions that the list lacks stay as they are.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			f, err := os.Open(args[0])
			if err != nil {
				return fmt.Errorf("read list: %w", err)
			}
			defer f.Close()
			list, err := io.ReadAll(io.LimitReader(f, divisionlist.MaxBytes+1)) // the node refuses one that is too large
			if err != nil {
				return fmt.Errorf("read list: %w", err)
			}
			return changeDivisions(cmd.Context(), a, &nodepb.PreviewDivisionsRequest{List: list, Area: area}, dryRun)
		},
	})
	cmd.Flags().StringVar(&area, "area", "", "take only the division with this `CODE`, and those above and below it")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "only show what would change")
	return cmd
}

func divisionSetCommand(a *cli.App) *cobra.Command {
	row := &registrypb.Division{}
	var level string
	var dryRun bool
	cmd := a.WithTargetFlags(&cobra.Command{
		Use: "set CODE [--name NAME] [--parent CODE] [--until YEAR] [--successor CODE]", Short: "add, rename, move or retire one division",
		Long: `Change one division as "network division import" would. Name, parent and level stay unless they are given. Without --until and
--successor the division is in use.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			n := slices.Index([]string{"", "province", "city", "county"}, level)
			if n < 0 {
				return term.Usagef("--level %q: want province, city or county", level)
			}
			row.Code, row.Level = args[0], uint32(n)
			return changeDivisions(cmd.Context(), a, &nodepb.PreviewDivisionsRequest{Rows: []*registrypb.Division{row}}, dryRun)
		},
	})
	f := cmd.Flags()
	f.StringVar(&row.Name, "name", "", "`NAME` of the division, such as 长沙县")
	f.StringVar(&row.Parent, "parent", "", "`CODE` of the division above it")
	f.StringVar(&level, "level", "", "province, city or county")
	f.Uint32Var(&row.Until, "until", 0, "`YEAR` in which the code went out of use")
	f.StringVar(&row.Successor, "successor", "", "`CODE` of the division that took over")
	f.BoolVar(&dryRun, "dry-run", false, "only show what would change")
	return cmd
}

func changeDivisions(ctx context.Context, a *cli.App, req *nodepb.PreviewDivisionsRequest, dryRun bool) error {
	return a.WithNode(ctx, cli.AsOperator, func(c *rpc.Client) error {
		p, err := c.Divisions.Preview(ctx, req)
		if err != nil {
			return fmt.Errorf("change divisions: %w", err)
		}
		v := struct {
			State   string         `json:"state"`
			Added   []divisionView `json:"added"`
			Changed []divisionView `json:"changed"`
			Moves   []moveView     `json:"moves"`
			Absent  []string       `json:"absent"`
			Split   []string       `json:"split"`
		}{"preview", divisionViews(p.GetAdded()), divisionViews(p.GetChanged()), moveViews(p.GetMoves()), term.OrEmpty(p.GetAbsent()), term.OrEmpty(p.GetSplit())}
		if p.GetRequest() == nil {
			v.State = "up to date"
		} else if !dryRun {
			r, err := c.Divisions.Import(ctx, p.GetRequest())
			if err != nil {
				return fmt.Errorf("add %d divisions and change %d: %w", len(v.Added), len(v.Changed), err)
			}
			if v.State = "in force"; len(r.GetMoves()) > 0 && slices.ContainsFunc(v.Moves, func(m moveView) bool { return !m.Consented }) {
				v.State = "waiting for consent"
			}
		}
		return a.Print(v, func(w io.Writer) {
			for _, d := range v.Added {
				fmt.Fprintf(w, "add\t%s\n", d)
			}
			for _, d := range v.Changed {
				fmt.Fprintf(w, "change\t%s\n", d)
			}
			printMoves(w, v.Moves)
			if len(v.Absent) > 0 {
				fmt.Fprintf(w, "not in the list, and kept: %s\n", strings.Join(v.Absent, " "))
			}
			if len(v.Split) > 0 {
				fmt.Fprintf(w, "several successors, name one with `dengbei network division set`: %s\n", strings.Join(v.Split, " "))
			}
			fmt.Fprintf(w, "%d added, %d changed: %s\n", len(v.Added), len(v.Changed), v.State)
		})
	})
}

func divisionConsentCommand(a *cli.App) *cobra.Command {
	return a.WithClient(cli.AsOperator, &cobra.Command{
		Use: "consent", Short: "consent to the change that moves this centre",
		Long: `Consent to the place that the waiting change gives this centre; "network division list" shows it. The new superiors gain rights over
this centre's records, so a second officer approves.`,
	}, func(ctx context.Context, c *rpc.Client, _ []string) error {
		// A replica that is behind would say that no change waits.
		if _, err := c.Network.Members(ctx, &nodepb.MembersRequest{Level: nodepb.ReadLevel_LINEARIZABLE}); err != nil {
			return fmt.Errorf("bring the registry up to date: %w", err)
		}
		list, err := c.Divisions.List(ctx, &nodepb.ListDivisionsRequest{RegisteredOnly: true})
		if err != nil {
			return fmt.Errorf("list divisions: %w", err)
		}
		r := &nodepb.DivisionChangeReply{Moves: list.GetMoves()}
		for _, m := range list.GetMoves() {
			if m.GetCode() != c.Subject.Code || m.GetConsented() {
				continue
			}
			if r, err = c.Divisions.Consent(ctx, &nodepb.ConsentDivisionsRequest{Sequence: list.GetSequence(), Place: m.GetTo()}); err != nil {
				return fmt.Errorf("consent to the move to %s: %w", term.Safe(m.GetTo()), err)
			}
		}
		return printWaiting(a, r)
	})
}

func divisionWithdrawCommand(a *cli.App) *cobra.Command {
	return a.WithClient(cli.AsOperator, &cobra.Command{
		Use: "withdraw", Short: "withdraw the change that waits for consent",
	}, func(ctx context.Context, c *rpc.Client, _ []string) error {
		r, err := c.Divisions.Import(ctx, &nodepb.ImportDivisionsRequest{Withdraw: true})
		if err != nil {
			return fmt.Errorf("withdraw the change: %w", err)
		}
		return printWaiting(a, r)
	})
}

func printWaiting(a *cli.App, r *nodepb.DivisionChangeReply) error {
	v := struct {
		Moves []moveView `json:"moves"`
	}{moveViews(r.GetMoves())}
	return a.Print(v, func(w io.Writer) {
		if printMoves(w, v.Moves); len(v.Moves) == 0 {
			fmt.Fprintln(w, "no change waits for consent")
		}
	})
}
