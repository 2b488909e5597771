package backup

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

func carrierSetCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "set", Short: "complete offline sets, which prove and restore themselves",
		Long: `A complete set has the records with their certificates and item proofs, the policy, the verifier, the format descriptions, and an
encrypted backup of the configuration and the registry. The node writes and reads its media, below carriers.folders.`,
	}
	stop := a.WithClient(cli.AsOperator, &cobra.Command{Use: "stop", Short: "stop writing or reading; finished media stay", Args: cobra.NoArgs},
		func(ctx context.Context, c *rpc.Client, _ []string) error {
			run, err := c.OfflineSets.Stop(ctx, &nodepb.ShowOfflineSetsRequest{})
			if err != nil {
				return err
			}
			return printRun(a, run)
		})
	cmd.AddCommand(setListCommand(a), setPlanCommand(a), setWriteCommand(a), setCheckCommand(a), setPrintCommand(a), stop)
	return cmd
}

func setListCommand(a *cli.App) *cobra.Command {
	type set struct {
		Name      string   `json:"name"`
		Readable  bool     `json:"readable"`
		Media     []string `json:"media"`
		Records   uint64   `json:"records"`
		Imaged    uint64   `json:"imaged_records"`
		Escrowed  bool     `json:"escrowed"`
		Outdated  []string `json:"outdated"`
		Uncertain []string `json:"uncertain,omitempty"` // those of the outdated that only may have destroyed content
	}
	cmd := &cobra.Command{Use: "list", Short: "show how many records each set has", Args: cobra.NoArgs}
	return a.WithClient(cli.AsOperator, cmd, func(ctx context.Context, c *rpc.Client, _ []string) error {
		r, err := c.OfflineSets.Show(ctx, &nodepb.ShowOfflineSetsRequest{})
		if err != nil {
			return err
		}
		v := struct {
			Records uint64 `json:"records"`
			Sets    []set  `json:"sets"`
		}{r.GetRecords(), []set{}}
		for _, x := range r.GetSets() {
			v.Sets = append(v.Sets, set{
				x.GetName(), x.GetReadable(), term.OrEmpty(x.GetMedia()), x.GetRecords(), x.GetImagedRecords(), x.GetEscrowed(),
				term.OrEmpty(x.GetOutdated()), x.GetUncertain(),
			})
		}
		return a.Print(v, func(w io.Writer) {
			fmt.Fprintln(w, "SET\tMEDIUM\tREADABLE\tESCROWED\tRECORDS\tWITH IMAGES\tTO DESTROY")
			for _, x := range v.Sets {
				fmt.Fprintf(w, "%s\t%s\t%t\t%t\t%d/%d\t%d\t%s\n", x.Name, strings.Join(x.Media, ","), x.Readable, x.Escrowed, x.Records, v.Records, x.Imaged, strings.Join(x.Outdated, ","))
			}
			for _, x := range v.Sets {
				if len(x.Uncertain) > 0 {
					fmt.Fprintf(w, "%s only may have destroyed content: if a backup list is lost, recover from these first\n", strings.Join(x.Uncertain, ", "))
				}
			}
		})
	})
}

func addSetFlags(cmd *cobra.Command) *nodepb.WriteSetRequest {
	req, f := &nodepb.WriteSetRequest{}, cmd.Flags()
	f.StringVar(&req.Medium, "medium", "", "`KIND`: bd25, bd50, bd100, drive or ltfs (required)")
	f.StringVar(&req.Folder, "to", "", "absolute `DIR` at the node: the drive or tape, or where disc images go (required)")
	f.Uint64Var(&req.CapacityBytes, "max-bytes", 0, "write at most `N` bytes to each medium")
	f.BoolVar(&req.Readable, "readable", false, "plain bags that need no key; a second officer approves")
	return req
}

func setPlanCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{Use: "plan SET", Short: "estimate how many media a set needs", Args: cobra.ExactArgs(1)}
	req := addSetFlags(cmd)
	return a.WithClient(cli.AsOperator, cmd, func(ctx context.Context, c *rpc.Client, args []string) error {
		req.Set = strings.ToLower(args[0])
		p, err := c.OfflineSets.Plan(ctx, req)
		if err != nil {
			return err
		}
		v := struct {
			Records uint64 `json:"records"`
			Bytes   uint64 `json:"bytes"`
			Media   uint64 `json:"media"`
		}{p.GetRecords(), p.GetSizeBytes(), p.GetMedia()}
		return a.Print(v, func(w io.Writer) {
			fmt.Fprintf(w, "%d records, about %s on %d media\n", v.Records, term.ByteCount(v.Bytes), v.Media)
		})
	})
}

func setWriteCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "write SET", Short: "write what a set lacks, and replace its damaged and outdated media", Args: cobra.ExactArgs(1),
		Long: `Write what the set lacks, read it back and register it. A disc counts once it is burnt from its image and checked. The exit status is 1
if the drive is full before the end: load the next one, and run this again. The run goes on at the node if this command is interrupted.`,
	}
	req, f := addSetFlags(cmd), cmd.Flags()
	f.StringVar(&req.Place, "place", "", "`WHERE` the media will be stored")
	f.BoolVar(&req.WithoutEscrow, "without-escrow", false, "write although the keys are not in escrow")
	f.BoolVar(&req.OwnDisk, "own-disk", false, "take a folder on the node's own disk for a drive or tape")
	secrets := f.Bool("trade-secrets", false, "with --readable: write only the records with trade secrets; the security officer approves")
	return a.WithClient(cli.AsOperator, cmd, func(ctx context.Context, c *rpc.Client, args []string) error {
		write := c.OfflineSets.Write
		if req.Set = strings.ToLower(args[0]); *secrets {
			write = c.OfflineSets.WriteTradeSecrets
		}
		if _, err := write(ctx, req); err != nil {
			return err
		}
		return awaitRun(ctx, a, c)
	})
}

func setCheckCommand(a *cli.App) *cobra.Command {
	req := &nodepb.CheckMediumRequest{}
	cmd := &cobra.Command{Use: "check DIR", Short: "have the node read a loaded medium, and register the result", Args: cobra.ExactArgs(1)}
	cmd.Flags().BoolVar(&req.DeleteImage, "delete-image", false, "delete its disc image if the disc is sound")
	return a.WithClient(cli.AsOperator, cmd, func(ctx context.Context, c *rpc.Client, args []string) error {
		req.Folder = args[0]
		if _, err := c.OfflineSets.Check(ctx, req); err != nil {
			return err
		}
		return awaitRun(ctx, a, c)
	})
}

func awaitRun(ctx context.Context, a *cli.App, c *rpc.Client) error {
	p := a.NewProgress("writing", 0, true)
	defer p.End()
	for pause := 50 * time.Millisecond; ; pause = min(2*pause, time.Second) {
		run, err := c.OfflineSets.Run(ctx, &nodepb.ShowOfflineSetsRequest{})
		if err != nil {
			return err
		}
		p.Set(int64(run.GetDoneBytes()), int64(max(run.GetDoneBytes(), run.GetTotalBytes())))
		if run.GetState() != "writing" && run.GetState() != "reading" {
			p.End()
			if err := printRun(a, run); err != nil || run.GetState() == "done" {
				return err
			}
			return term.Falsef("the run ended before it was complete: %s %s", run.GetState(), term.Safe(run.GetFailure()))
		}
		time.Sleep(pause)
	}
}

func printRun(a *cli.App, run *nodepb.OfflineRun) error {
	type loaded struct {
		Taken   uint64   `json:"taken"`
		Present uint64   `json:"present"`
		Damaged uint64   `json:"damaged"`
		Refused uint64   `json:"refused"`
		Foreign []string `json:"foreign_carriers"`
	}
	v := struct {
		State   string            `json:"state"`
		Media   []string          `json:"media"`
		Omitted map[string]uint64 `json:"omitted,omitempty"`

		Incomplete map[string]uint64 `json:"incomplete,omitempty"`
		Files      *loaded           `json:"files,omitempty"`
	}{run.GetState(), term.OrEmpty(run.GetMedia()), run.GetOmitted(), run.GetIncomplete(), nil}
	if x := run.GetLoaded(); x != nil {
		v.Files = &loaded{x.GetTaken(), x.GetPresent(), x.GetDamaged(), x.GetRefused(), term.OrEmpty(x.GetForeign())}
	}
	return a.Print(v, func(w io.Writer) {
		fmt.Fprintf(w, "%s\t%s\n", v.State, strings.Join(v.Media, ", "))
		if x := v.Files; x != nil {
			fmt.Fprintf(w, "files\t%d taken, %d here before, %d damaged or missing (they come by line), %d not registered or deleted by order\n",
				x.Taken, x.Present, x.Damaged, x.Refused)
			for _, number := range x.Foreign {
				fmt.Fprintf(w, "left out\t%s has nothing that this centre is to hold\n", number)
			}
		}
		for _, reason := range slices.Sorted(maps.Keys(v.Omitted)) {
			fmt.Fprintf(w, "left out\t%d records: %s\n", v.Omitted[reason], reason)
		}
		for _, reason := range slices.Sorted(maps.Keys(v.Incomplete)) {
			fmt.Fprintf(w, "incomplete\t%d records: %s; the set has files of them, but not all or no certificate\n", v.Incomplete[reason], reason)
		}
	})
}

func setPrintCommand(a *cli.App) *cobra.Command {
	req := &nodepb.PrintSetRequest{}
	cmd := &cobra.Command{Use: "print SET", Short: "write a page with the register and the labels of a set", Args: cobra.ExactArgs(1)}
	out := cmd.Flags().StringP("out", "o", "register.html", "`FILE` to write")
	cmd.Flags().StringVar(&req.Lang, "lang", "zh-CN", "`LANGUAGE`: zh-CN or en")
	return a.WithClient(cli.AsOperator, cmd, func(ctx context.Context, c *rpc.Client, args []string) error {
		req.Set = strings.ToLower(args[0])
		page, err := c.OfflineSets.Print(ctx, req)
		if err != nil {
			return err
		}
		return a.SaveFile(*out, func(w io.Writer) error { _, err := w.Write(page.GetData()); return err })
	})
}

func carrierDestroyCommand(a *cli.App) *cobra.Command {
	req := &nodepb.DestroyCarrierRequest{}
	cmd := &cobra.Command{Use: "destroy NUMBER", Short: "register that two witnesses saw a carrier destroyed; a second officer approves", Args: cobra.ExactArgs(1)}
	f := cmd.Flags()
	f.StringArrayVar(&req.Witnesses, "witness", nil, "`NAME` of a witness; twice")
	f.StringVar(&req.Method, "method", "", "`HOW` it was destroyed, or searched for (required)")
	f.BoolVar(&req.Lost, "lost", false, "it cannot be found")
	f.BoolVar(&req.Unreplaced, "unreplaced", false, "although no other carrier of its set has what is kept of it")
	return a.WithClient(cli.AsOperator, cmd, func(ctx context.Context, c *rpc.Client, args []string) error {
		req.Number = args[0]
		d, err := c.OfflineSets.Destroy(ctx, req)
		if err != nil {
			return err
		}
		v := struct {
			Number string `json:"number"`
			At     string `json:"at"`
		}{d.GetNumber(), term.Instant(d.GetAtMillis())}
		return a.Print(v, func(w io.Writer) { fmt.Fprintf(w, "the end of carrier %s is registered at %s\n", v.Number, v.At) })
	})
}
