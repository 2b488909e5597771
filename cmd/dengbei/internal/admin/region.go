package admin

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/text/typed"
)

func regionCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "region",
		Short: "invite the centres below this one in one review, with their agreements (辖区方案)",
		Long: `A superior lists its centres and their holders once. Its review accepts its own side of the agreements, and each other party
accepts its side with "agreement approve". If another centre has the network's CA, the tokens work once that has approved the plan.`,
	}
	cmd.AddCommand(regionDescribeCommand(a), regionShowCommand(a), regionApproveCommand(a), regionDeclineCommand(a))
	return cmd
}

// regionView is a plan as the program prints it.
type regionView struct {
	Superior string             `json:"superior,omitempty"`
	State    string             `json:"state"` // also "proposed" and "unchanged", for one that was not registered now
	WaitsFor string             `json:"waits_for,omitempty"`
	Class    string             `json:"class"`
	Centres  []regionCentreView `json:"centres"`
}

type regionCentreView struct {
	Code         string             `json:"code"`
	Name         string             `json:"name"`
	State        string             `json:"state"`
	InvitedUntil string             `json:"invited_until,omitempty"`
	Token        string             `json:"token,omitempty"`
	Holders      []regionHolderView `json:"holders"`
	Lacks        []string           `json:"lacks,omitempty"`
}

type regionHolderView struct {
	Code     string   `json:"code"`
	State    string   `json:"state"`
	WaitsFor []string `json:"waits_for,omitempty"`
}

func regionOf(x *nodepb.RegionStatus, tokens ...*nodepb.RegionToken) regionView {
	v := regionView{Superior: x.GetSuperior(), State: x.GetState(), WaitsFor: x.GetWaitsFor(), Class: x.GetPlan().GetClass()}
	for _, row := range x.GetRows() {
		c := regionCentreView{
			Code: row.GetCode(), Name: row.GetName(), State: row.GetState(), InvitedUntil: term.Instant(row.GetInvitedUntilMillis()),
			Holders: []regionHolderView{}, Lacks: row.GetLacks(),
		}
		for _, h := range row.GetHolders() {
			c.Holders = append(c.Holders, regionHolderView{h.GetCode(), h.GetState(), h.GetWaitsFor()})
		}
		for _, t := range tokens {
			if t.GetCode() == c.Code {
				c.Token = t.GetToken()
			}
		}
		v.Centres = append(v.Centres, c)
	}
	return v
}

func (v regionView) text(w io.Writer) {
	state := v.State
	if v.State == "waits" {
		state = "waits for " + v.WaitsFor
	}
	fmt.Fprintf(w, "%s, class %s: %s\n", strings.TrimSpace("region "+v.Superior), v.Class, state)

	fmt.Fprintln(w, "CENTRE\tSTATE\tHOLDERS\tCLASS LACKS\tNAME")
	for _, c := range v.Centres {
		var holders []string
		for _, h := range c.Holders {
			holders = append(holders, h.String())
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", c.Code, c.State, strings.Join(holders, ", "), strings.Join(c.Lacks, ", "), term.Safe(c.Name))
	}
}

// String implements [fmt.Stringer].
func (h regionHolderView) String() string {
	switch h.State {
	case "waits":
		return fmt.Sprintf("%s (waits for %s)", h.Code, strings.Join(h.WaitsFor, " and "))
	case "none":
		return h.Code + " (no agreement)"
	}
	return h.Code
}

func regionDescribeCommand(a *cli.App) *cobra.Command {
	var req nodepb.PreviewRegionRequest
	var valid time.Duration
	var dryRun bool
	cmd := a.WithTargetFlags(&cobra.Command{
		Use:   "describe FILE",
		Short: "invite the centres of a list, and propose who holds for whom",
		Long: `FILE has a line for each centre: its code, its name or both. A colon and the codes or names of its holders may follow, as in
"330302 鹿城区: 330300 330000". Without them, holders are proposed so that the centre meets its protection class where the network allows.

The command prints a line with the code and the token of each centre that it invites. It invites no member, and no centre whose invitation
is still valid or waits for approval. With nothing left to do it prints no token, and exits with 0.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if valid < time.Second {
				return term.Usagef("--valid %v: want at least one second", valid)
			}
			req.ValidSeconds = int64(valid / time.Second)
			if req.List, err = readRegionList(args[0]); err != nil {
				return err
			}
			return a.WithNode(cmd.Context(), cli.AsOperator, func(c *rpc.Client) error { return describeRegion(cmd.Context(), a, c, &req, dryRun) })
		},
	})
	f := cmd.Flags()
	f.StringVar(&req.Class, "class", "standard", "protection `CLASS` of the agreements")
	f.DurationVar(&valid, "valid", 14*24*time.Hour, "how long the tokens may be used")
	f.BoolVar(&req.Again, "again", false, "make new tokens for all centres that have not joined, as when theirs were lost")
	f.BoolVar(&dryRun, "dry-run", false, "only show the plan")
	return cmd
}

// readRegionList reads more than the node accepts, so that no list is cut short unnoticed.
func readRegionList(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", fmt.Errorf("read list: %w", err)
	}
	defer f.Close()

	list, err := io.ReadAll(io.LimitReader(f, 1<<20))
	if err != nil {
		return "", fmt.Errorf("read list: %w", err)
	}
	text, ok := typed.Decode(list)
	if !ok {
		return "", term.Usagef("%s is no text in UTF-8, UTF-16 or GBK: save it as plain text", path)
	}
	return string(text), nil
}

func describeRegion(ctx context.Context, a *cli.App, c *rpc.Client, req *nodepb.PreviewRegionRequest, dryRun bool) error {
	p, err := c.Regions.Preview(ctx, req)
	if err != nil {
		return err
	}
	if dryRun || !p.GetChanges() {
		v := regionOf(&nodepb.RegionStatus{State: "proposed", WaitsFor: p.GetWaitsFor(), Plan: p.GetPlan(), Rows: p.GetRows()})
		if !p.GetChanges() {
			v.State = "unchanged"
		}
		if dryRun {
			return a.Print(v, v.text)
		}
		return a.Print(v, func(io.Writer) {
			a.Note("nothing is left to do here; `dengbei network region show` says who has not joined or accepted yet")
		})
	}

	reply, err := c.Regions.Describe(ctx, &nodepb.DescribeRegionRequest{Plan: p.GetPlan()})
	if err != nil {
		return err
	}
	v := regionOf(reply.GetRegion(), reply.GetTokens()...)
	return a.Print(v, func(w io.Writer) {
		for _, t := range reply.GetTokens() {
			fmt.Fprintln(w, t.GetCode(), t.GetToken())
		}
		for _, centre := range v.Centres {
			if len(centre.Lacks) > 0 {
				a.Note("warning: the holders of %s fall short of the class %s in: %s", centre.Code, v.Class, strings.Join(centre.Lacks, ", "))
			}
		}
		if v.WaitsFor != "" {
			a.Note("the tokens work once centre %s has run `dengbei network region approve %s`", v.WaitsFor, v.Superior)
		}
		a.Note("each other party accepts its agreements with `dengbei agreement approve --all`")
	})
}

func regionShowCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{Use: "show", Short: "show how far this centre's plan has got, and the plans that wait for it", Args: cobra.NoArgs}
	return a.WithClient(cli.AsOperator, cmd, func(ctx context.Context, c *rpc.Client, _ []string) error {
		all, err := c.Regions.List(ctx, &nodepb.ListRegionsRequest{})
		if err != nil {
			return err
		}
		views := []regionView{}
		for _, x := range all.GetRegions() {
			views = append(views, regionOf(x))
		}
		return a.Print(map[string]any{"regions": views}, func(w io.Writer) {
			if len(views) == 0 {
				fmt.Fprintln(w, "this centre has described no region, and none waits for it")
			}
			for _, v := range views {
				v.text(w)
			}
		})
	})
}

func regionApproveCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{Use: "approve CODE", Short: "at the centre with the CA, approve a superior's plan and this centre's agreements in it"}
	return regionAnswerCommand(a, cmd, func(ctx context.Context, c *rpc.Client, x *nodepb.RegionStatus) (*nodepb.RegionStatus, error) {
		return c.Regions.Approve(ctx, &nodepb.ApproveRegionRequest{Superior: x.GetSuperior(), Id: x.GetId(), Plan: x.GetPlan()})
	})
}

func regionDeclineCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{Use: "decline CODE", Short: "decline a superior's plan that waits, or withdraw this centre's own"}
	return regionAnswerCommand(a, cmd, func(ctx context.Context, c *rpc.Client, x *nodepb.RegionStatus) (*nodepb.RegionStatus, error) {
		return c.Regions.Decline(ctx, &nodepb.DeclineRegionRequest{Superior: x.GetSuperior(), Id: x.GetId()})
	})
}

type regionAnswer func(context.Context, *rpc.Client, *nodepb.RegionStatus) (*nodepb.RegionStatus, error)

// regionAnswerCommand answers the newest plan of the superior that its argument names.
func regionAnswerCommand(a *cli.App, cmd *cobra.Command, answer regionAnswer) *cobra.Command {
	cmd.Args = cobra.ExactArgs(1)
	return a.WithClient(cli.AsOperator, cmd, func(ctx context.Context, c *rpc.Client, args []string) error {
		if args[0] == "" {
			return term.Usagef("give the CODE of the centre that has described its region")
		}
		all, err := c.Regions.List(ctx, &nodepb.ListRegionsRequest{Superior: args[0]})
		if err != nil {
			return err
		}
		if len(all.GetRegions()) == 0 {
			return fmt.Errorf("centre %s has no plan that this centre decides on: %w", args[0], term.ErrFalse)
		}

		x, err := answer(ctx, c, all.GetRegions()[0])
		if err != nil {
			return fmt.Errorf("region of %s: %w", args[0], err)
		}
		v := regionOf(x)
		return a.Print(v, v.text)
	})
}
