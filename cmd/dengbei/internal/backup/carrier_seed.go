package backup

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

func carrierSeedCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "seed", Short: "bring an online holder its copy by drive",
		Long: `The owner writes drives and the holder loads them; the line carries only what is newer, missing or damaged. Until a date the holder does
not fetch what is on the drives, and its copy does not count. The nodes write and read below carriers.folders.`,
	}
	list := a.WithClient(cli.AsOperator, &cobra.Command{Use: "list", Short: "show which drives are awaited, and what holders lack", Args: cobra.NoArgs},
		func(ctx context.Context, c *rpc.Client, _ []string) error { return listSeedings(ctx, a, c) })
	cmd.AddCommand(list, seedAnnounceCommand(a), seedWriteCommand(a), seedLoadCommand(a), seedGiveUpCommand(a))
	return cmd
}

func addUntilFlag(cmd *cobra.Command) *string {
	return cmd.Flags().String("until", "", "last `DAY` on which the holder waits, at most 90 days ahead; by default as it is, or in 30 days")
}

func seedAnnounceCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "announce HOLDER", Short: "have a holder wait for drives that are written later, or change the date", Args: cobra.ExactArgs(1),
		Long: `The holder waits for what it lacks now, and for what is imported until the first drive is written. The units' new deliveries still
go by line. The agreement may be one that the holder has not approved yet.`,
	}
	day := addUntilFlag(cmd)
	return a.WithClient(cli.AsOperator, cmd, func(ctx context.Context, c *rpc.Client, args []string) error {
		until, err := cli.EndMillis("--until", *day)
		if err != nil {
			return err
		}
		if _, err := c.Seedings.Announce(ctx, &nodepb.AnnounceDrivesRequest{Holder: args[0], UntilMillis: until}); err != nil {
			return err
		}
		return listSeedings(ctx, a, c)
	})
}

func seedWriteCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "write HOLDER", Short: "write what a holder lacks and no earlier drive has", Args: cobra.ExactArgs(1),
		Long: `Write to one drive, read it back and register it. The exit status is 1 if the drive is full before the end: mount the next one, and run
this again. The run goes on at the node if this command is interrupted; "dengbei carrier set stop" ends it.`,
	}
	req, f, day := &nodepb.WriteDrivesRequest{}, cmd.Flags(), addUntilFlag(cmd)
	f.StringVar(&req.Folder, "to", "", "absolute `DIR` at the node where the drive is mounted (required)")
	f.Uint64Var(&req.CapacityBytes, "max-bytes", 0, "write at most `N` bytes to the drive")
	f.BoolVar(&req.OwnDisk, "own-disk", false, "take a folder on the node's own disk for a drive")
	return a.WithClient(cli.AsOperator, cmd, func(ctx context.Context, c *rpc.Client, args []string) (err error) {
		if req.UntilMillis, err = cli.EndMillis("--until", *day); err != nil {
			return err
		}
		req.Holder = args[0]
		if _, err := c.Seedings.Write(ctx, req); err != nil {
			return err
		}
		return awaitRun(ctx, a, c)
	})
}

func seedLoadCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "load [DIR]", Short: "at the holder, load the carriers below a directory, or all that are mounted", Args: cobra.MaximumNArgs(1),
		Long: `Take the files that registered manifests name and no order has deleted. Drives come in any order, and a load that was interrupted goes on
when this is run again. The node then reads the files back, fetches damaged ones, and signs its receipts.`,
	}
	return a.WithClient(cli.AsOperator, cmd, func(ctx context.Context, c *rpc.Client, args []string) error {
		if _, err := c.Seedings.Load(ctx, &nodepb.LoadDrivesRequest{Folder: append(args, "")[0]}); err != nil {
			return err
		}
		return awaitRun(ctx, a, c)
	})
}

func seedGiveUpCommand(a *cli.App) *cobra.Command {
	req, cmd := &nodepb.GiveUpDrivesRequest{}, &cobra.Command{Use: "give-up", Short: "wait no more for drives: the line carries the rest", Args: cobra.NoArgs}
	cmd.Flags().StringVar(&req.Holder, "holder", "", "`CODE` of the centre that waits for this one's drives")
	cmd.Flags().StringVar(&req.Owner, "owner", "", "`CODE` of the centre whose drives this one waits for")
	return a.WithClient(cli.AsOperator, cmd, func(ctx context.Context, c *rpc.Client, _ []string) error {
		if _, err := c.Seedings.GiveUp(ctx, req); err != nil {
			return err
		}
		return listSeedings(ctx, a, c)
	})
}

func listSeedings(ctx context.Context, a *cli.App, c *rpc.Client) error {
	type seeding struct {
		Owner     string `json:"owner"`
		Holder    string `json:"holder"`
		Until     string `json:"until"`
		Announced bool   `json:"announced"` // and not written yet
		Left      uint64 `json:"left_bytes"`
	}
	type need struct {
		Holder    string `json:"holder"`
		Lacking   uint64 `json:"lacking_bytes"`
		Unwritten uint64 `json:"unwritten_bytes"`
		Seconds   uint64 `json:"line_seconds,omitempty"`
		Proposed  bool   `json:"drives_proposed"`
	}
	r, err := c.Seedings.List(ctx, &nodepb.ListSeedingsRequest{})
	if err != nil {
		return err
	}
	v := struct {
		Seedings []seeding `json:"seedings"`
		Holders  []need    `json:"holders"`
	}{[]seeding{}, []need{}}
	for _, x := range r.GetSeedings() {
		v.Seedings = append(v.Seedings, seeding{x.GetOwner(), x.GetHolder(), cli.FormatDay(x.GetUntilMillis() - 1), x.GetAnnounced(), x.GetLeftBytes()})
	}
	for _, n := range r.GetNeeds() {
		v.Holders = append(v.Holders, need{n.GetHolder(), n.GetLackingBytes(), n.GetUnwrittenBytes(), n.GetLineSeconds(), n.GetProposed()})
	}
	return a.Print(v, func(w io.Writer) {
		for _, n := range v.Holders {
			if fmt.Fprintf(w, "%s\tlacks %s", n.Holder, term.ByteCount(n.Lacking)); n.Unwritten > 0 {
				fmt.Fprintf(w, "; %s are on no drive yet", term.ByteCount(n.Unwritten))
			}
			fmt.Fprintln(w)
		}
		if printDrives(w, r); len(v.Seedings) == 0 {
			fmt.Fprintln(w, "no drives are awaited")
		}
	})
}

// printDrives writes a line for each copy that travels by drive, or should.
func printDrives(w io.Writer, r *nodepb.SeedingsReply) {
	for _, x := range r.GetSeedings() {
		fmt.Fprintf(w, "%s\twaits until %s for drives from %s with %s; its copy does not count yet\n", x.GetHolder(),
			cli.FormatDay(x.GetUntilMillis()-1), x.GetOwner(), term.ByteCount(x.GetLeftBytes()))
	}
	for _, n := range r.GetNeeds() {
		why := fmt.Sprintf("the line needs about %d days for %s", n.GetLineSeconds()/86400, term.ByteCount(n.GetLackingBytes()))
		if n.GetClosed() {
			why = "the line is closed at all hours"
		}
		if n.GetProposed() {
			fmt.Fprintf(w, "%s\t%s: send drives with `dengbei carrier seed write %s`\n", n.GetHolder(), why, n.GetHolder())
		}
	}
}
