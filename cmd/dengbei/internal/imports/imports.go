// Package imports has the commands that bring in the holdings that an archive already has (存量导入).
package imports

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

// Command returns the command "import".
func Command(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "import", Short: "bring in the holdings that the archive already has (存量导入)",
		Long: `Register the files of a folder on the node's machine, as the catalogues of an earlier system describe them. A plan comes first. Two
officers approve it, the node runs it in the background, and a signed report reconciles the source with the registry. The source is only read.`,
	}
	cmd.AddCommand(foldersCommand(a), previewCommand(a), planCommand(a), listCommand(a), showCommand(a), startCommand(a), limitCommand(a),
		pauseCommand(a, "pause", "stop a run until it is resumed", true), pauseCommand(a, "resume", "let a paused run go on", false),
		problemsCommand(a), answerCommand(a), reportCommand(a), printCommand(a), takeOverCommand(a), cancelCommand(a), discardCommand(a))
	cmd.AddCommand(examplesCommand(a))
	return cmd
}

// onImport makes a command that takes the ID of an import, and gives do its status.
func onImport(a *cli.App, cmd *cobra.Command, do func(context.Context, *rpc.Client, *nodepb.ImportStatus) error) *cobra.Command {
	cmd.Args = cobra.ExactArgs(1)
	return a.WithClient(cli.AsCustodian, cmd, func(ctx context.Context, c *rpc.Client, args []string) error {
		s, err := c.Imports.Show(ctx, &nodepb.ImportRequest{Id: args[0]})
		if err != nil {
			return err
		}
		return do(ctx, c, s)
	})
}

func listCommand(a *cli.App) *cobra.Command {
	return a.WithClient(cli.AsCustodian, &cobra.Command{
		Use: "list", Short: "list the imports, the newest first", Args: cobra.NoArgs,
	}, func(ctx context.Context, c *rpc.Client, _ []string) error {
		reply, err := c.Imports.List(ctx, &nodepb.ListImportsRequest{})
		if err != nil {
			return err
		}
		v := struct {
			Imports []statusView `json:"imports"`
		}{[]statusView{}}
		for _, s := range reply.GetImports() {
			v.Imports = append(v.Imports, statusOf(s))
		}
		return a.Print(v, func(w io.Writer) {
			fmt.Fprintln(w, "ID\tSTATE\tITEMS\tREGISTERED\tWAITING\tNAME")
			for _, s := range v.Imports {
				fmt.Fprintf(w, "%s\t%s\t%d\t%d\t%d\t%s\n", s.ID, s.State, s.Sums.Total.Items, s.Sums.Registered.Items, s.Sums.Waiting.Items, term.Safe(s.Name))
			}
		})
	})
}

func showCommand(a *cli.App) *cobra.Command {
	var wait bool
	cmd := onImport(a, &cobra.Command{Use: "show ID", Short: "show the plan of an import, and how far it is"},
		func(ctx context.Context, c *rpc.Client, s *nodepb.ImportStatus) error {
			return printStatus(ctx, a, c, s, wait)
		})
	cmd.Flags().BoolVar(&wait, "wait", false, "return when the plan is made, or the run has ended")
	return cmd
}

// limitFlags are --hours and --rate.
type limitFlags struct {
	hours *string
	rate  *int64 // bytes per second
}

func (l *limitFlags) add(f *pflag.FlagSet) {
	f.Func("hours", "run only in these `HOURS` of UTC+8, such as 20-6, or all", func(hours string) error {
		if l.hours = &hours; hours == "all" {
			l.hours = new("")
		}
		return nil
	})
	f.Func("rate", "read at most so many `MB` a second from the source; 0 = no limit", func(text string) error {
		mb, err := strconv.ParseFloat(text, 64)
		if err != nil || !(mb >= 0 && mb <= 1e6) {
			return errors.New("want a number of megabytes from 0 to 1000000")
		}
		l.rate = new(int64(math.Ceil(mb * 1e6)))
		return nil
	})
}

// over returns the limits of an import with those that were given.
func (l *limitFlags) over(s *nodepb.ImportStatus) *nodepb.ImportLimits {
	now := s.GetLimits()
	limits := &nodepb.ImportLimits{Hours: now.GetHours(), BytesPerSecond: now.GetBytesPerSecond(), Paused: now.GetPaused()}
	if l.hours != nil {
		limits.Hours = *l.hours
	}
	if l.rate != nil {
		limits.BytesPerSecond = *l.rate
	}
	return limits
}

func isStarted(s *nodepb.ImportStatus) bool {
	return len(s.GetApprovedBy()) > 0 && !slices.Contains([]string{"planning", "failed", "planned"}, s.GetState())
}

func startCommand(a *cli.App) *cobra.Command {
	var limits limitFlags
	var plan string
	var wait bool
	cmd := onImport(a, &cobra.Command{
		Use: "start ID", Short: "approve a plan and run it; needs a second officer",
		Long: `Approve the plan that "dengbei import show" shows. Once a second officer has approved too, the node runs it in the background, and
goes on after a restart or when the source is back. "dengbei import show ID --wait" follows it.`,
	}, func(ctx context.Context, c *rpc.Client, s *nodepb.ImportStatus) error {
		if isStarted(s) && cmp.Or(plan, s.GetPlan()) == s.GetPlan() { // its sums have moved on, so a repeat would ask for a new approval
			a.Note("this plan is approved already; `dengbei import limit` changes its hours and rate")
			return printStatus(ctx, a, c, s, wait)
		}
		s, err := start(ctx, c.Imports, &nodepb.StartImportRequest{
			Id: s.GetId(), Plan: cmp.Or(plan, s.GetPlan()), Limits: limits.over(s),
			Name: s.GetSettings().GetName(), Folder: s.GetSettings().GetFolder(), Sums: s.GetSums(),
			Readings: s.GetReadings(), ToConfirm: s.GetToConfirm(),
		})
		if err != nil {
			return err
		}
		return printStatus(ctx, a, c, s, wait)
	})
	limits.add(cmd.Flags())
	cmd.Flags().StringVar(&plan, "plan", "", "start only if the plan still has this `DIGEST`")
	cmd.Flags().BoolVar(&wait, "wait", false, "return when the run has ended")
	return cmd
}

// start asks for a plan to be run. The node answers a repeated request with the stored result of its last approval, which a new plan may
// have ended since. The request after that asks for another approval.
func start(ctx context.Context, c nodepb.ImportsClient, req *nodepb.StartImportRequest) (*nodepb.ImportStatus, error) {
	if _, err := c.Start(ctx, req); err != nil {
		return nil, err
	}

	now, err := c.Show(ctx, &nodepb.ImportRequest{Id: req.GetId()})
	if err != nil || isStarted(now) {
		return now, err
	}
	return c.Start(ctx, req)
}

func setLimits(ctx context.Context, a *cli.App, c *rpc.Client, id string, limits *nodepb.ImportLimits) error {
	s, err := c.Imports.Limit(ctx, &nodepb.LimitImportRequest{Id: id, Limits: limits})
	if err != nil {
		return err
	}
	return printStatus(ctx, a, c, s, false)
}

func limitCommand(a *cli.App) *cobra.Command {
	var limits limitFlags
	cmd := onImport(a, &cobra.Command{Use: "limit ID", Short: "set the hours and the rate of a run"},
		func(ctx context.Context, c *rpc.Client, s *nodepb.ImportStatus) error {
			if limits == (limitFlags{}) {
				return term.Usage(message.New("usage.import_limits"))
			}
			return setLimits(ctx, a, c, s.GetId(), limits.over(s))
		})
	limits.add(cmd.Flags())
	return cmd
}

func pauseCommand(a *cli.App, name, short string, paused bool) *cobra.Command {
	return onImport(a, &cobra.Command{Use: name + " ID", Short: short}, func(ctx context.Context, c *rpc.Client, s *nodepb.ImportStatus) error {
		limits := new(limitFlags).over(s)
		limits.Paused = paused
		return setLimits(ctx, a, c, s.GetId(), limits)
	})
}

func discardCommand(a *cli.App) *cobra.Command {
	return a.WithClient(cli.AsCustodian, &cobra.Command{
		Use: "discard ID", Short: "end an import and delete its plan; what is registered stays", Args: cobra.ExactArgs(1),
	}, func(ctx context.Context, c *rpc.Client, args []string) error {
		if _, err := c.Imports.Discard(ctx, &nodepb.ImportRequest{Id: args[0]}); err != nil {
			return err
		}
		return a.Print(struct {
			ID string `json:"id"`
		}{args[0]}, func(w io.Writer) { fmt.Fprintf(w, "import %s is discarded; what it has registered stays\n", args[0]) })
	})
}
