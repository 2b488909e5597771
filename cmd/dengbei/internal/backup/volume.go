package backup

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strconv"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

func volumeCommand(a *cli.App) *cobra.Command {
	sub := func(cmd *cobra.Command, call func(context.Context, nodepb.VolumesClient, []string) (*nodepb.VolumesReply, error)) *cobra.Command {
		return a.WithClient(cli.AsOperator, cmd, func(ctx context.Context, c *rpc.Client, args []string) error {
			r, err := call(ctx, c.Volumes, args)
			if err != nil {
				return err
			}
			return printVolumes(a, r)
		})
	}
	list := sub(&cobra.Command{Use: "list", Short: "show the free space of each volume, when it will be full, and what lies on it"},
		func(ctx context.Context, c nodepb.VolumesClient, _ []string) (*nodepb.VolumesReply, error) {
			return c.List(ctx, &nodepb.ListVolumesRequest{})
		})
	add := sub(&cobra.Command{
		Use: "add NAME", Short: "put a volume of the configuration file into use", Args: cobra.ExactArgs(1),
		Long: `Describe the volume under "volumes" in the node's configuration file and mount it; then add it. The node need not restart.
Add a volume again after its path, capacity or credentials have changed, or on a new machine: its repositories are kept.
A bucket with object lock needs a second officer, because a purge cannot finish there before the lock ends.`,
	}, func(ctx context.Context, c nodepb.VolumesClient, args []string) (*nodepb.VolumesReply, error) {
		return addVolume(ctx, c, args[0])
	})
	var undo, acceptLoss bool
	drain := sub(&cobra.Command{
		Use: "drain NAME", Short: "move every repository off a volume", Args: cobra.ExactArgs(1),
		Long: `The node moves the repositories in the background, and makes no new one there. When "list" shows the volume as drained, it can be
unmounted and taken out of the configuration. The data directory is the volume "data".`,
	}, func(ctx context.Context, c nodepb.VolumesClient, args []string) (*nodepb.VolumesReply, error) {
		return c.Drain(ctx, &nodepb.DrainVolumeRequest{Name: args[0], Undo: undo})
	})
	drain.Flags().BoolVar(&undo, "undo", false, "let the volume take repositories again")
	move := sub(&cobra.Command{
		Use: "move REPOSITORY NAME", Short: "move one repository to a volume; its present volume calls a move off", Args: cobra.ExactArgs(2),
	}, func(ctx context.Context, c nodepb.VolumesClient, args []string) (*nodepb.VolumesReply, error) {
		return c.Move(ctx, &nodepb.MoveRepositoryRequest{Repository: args[0], Volume: args[1]})
	})
	giveUp := sub(&cobra.Command{
		Use: "give-up NAME", Short: "declare an unreachable volume lost, and fetch what lay on it from other centres", Args: cobra.ExactArgs(1),
	}, func(ctx context.Context, c nodepb.VolumesClient, args []string) (*nodepb.VolumesReply, error) {
		return c.GiveUp(ctx, &nodepb.GiveUpVolumeRequest{Name: args[0], AcceptLoss: acceptLoss})
	})
	giveUp.Flags().BoolVar(&acceptLoss, "accept-loss", false, "even if no other centre has the newest records; needs a second officer")
	cmd := &cobra.Command{Use: "volume", Short: "the disks and object stores on which repositories lie (存储卷)"}
	cmd.AddCommand(list, add, drain, move, giveUp)
	return cmd
}

// addVolume adds a volume. If the node answers that it has object lock, it asks for a second officer's review of that period.
func addVolume(ctx context.Context, c nodepb.VolumesClient, name string) (*nodepb.VolumesReply, error) {
	reply, err := c.Add(ctx, &nodepb.AddVolumeRequest{Name: name})
	if err == nil {
		return reply, nil
	}
	for _, p := range message.Of(err).Parts {
		if days, _ := strconv.ParseUint(p.Params["n"], 10, 32); p.Code == "volume.object_lock" {
			if reply, err = c.Add(ctx, &nodepb.AddVolumeRequest{Name: name, ObjectLockDays: uint32(days)}); err != nil {
				err = message.New("volume.object_lock", "volume", name, "n", p.Params["n"]).Wrap(err)
			}
		}
	}
	return reply, err
}

type volumeView struct {
	Name         string `json:"name"`
	Location     string `json:"location"`
	State        string `json:"state"`
	Problem      string `json:"problem,omitempty"`
	FreeBytes    uint64 `json:"free_bytes"`
	UsedBytes    uint64 `json:"used_bytes"`
	FullAt       string `json:"full_at,omitempty"`
	Repositories uint32 `json:"repositories"`
	LockDays     uint32 `json:"object_lock_days,omitempty"`
}

type storedView struct {
	ID        string `json:"id"`
	Held      bool   `json:"held"`
	Volume    string `json:"volume"`
	MovingTo  string `json:"moving_to,omitempty"`
	Refilling bool   `json:"refilling,omitempty"`
	Failure   string `json:"failure,omitempty"`
}

func printVolumes(a *cli.App, r *nodepb.VolumesReply) error {
	view := struct {
		Volumes      []volumeView `json:"volumes"`
		Repositories []storedView `json:"repositories"`
	}{Repositories: []storedView{}}
	for _, v := range r.GetVolumes() {
		view.Volumes = append(view.Volumes, volumeView{
			v.GetName(), v.GetLocation(), v.GetState(), v.GetProblem(), v.GetFreeBytes(), v.GetUsedBytes(), term.Instant(v.GetFullAtMillis()), v.GetRepositories(),
			v.GetObjectLockDays(),
		})
	}
	for _, x := range r.GetRepositories() {
		view.Repositories = append(view.Repositories, storedView{x.GetId(), x.GetHeld(), x.GetVolume(), x.GetMovingTo(), x.GetRefilling(), x.GetFailure()})
	}
	return a.Print(view, func(out io.Writer) {
		w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
		defer w.Flush()
		fmt.Fprintln(w, "VOLUME\tSTATE\tFREE\tUSED\tFULL AT\tLOCATION")
		for _, v := range view.Volumes {
			fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\n", term.Safe(v.Name), term.Safe(v.State), term.ByteCount(v.FreeBytes), term.ByteCount(v.UsedBytes),
				cmp.Or(v.FullAt, "-"), term.Safe(v.Location))
		}
		for _, v := range view.Volumes {
			if v.LockDays > 0 {
				fmt.Fprintf(w, "%s puts a %d-day object lock on each file\n", term.Safe(v.Name), v.LockDays)
			}
			if v.Problem != "" {
				fmt.Fprintln(w, term.Safe(v.Problem))
			}
		}
		if len(view.Repositories) > 0 {
			fmt.Fprintln(w, "\nREPOSITORY\tVOLUME")
		}
		for _, x := range view.Repositories {
			where := cmp.Or(x.Volume, "-")
			if x.MovingTo != "" {
				where += ", moving to " + x.MovingTo
			}
			if x.Refilling {
				where += ", being fetched from other centres"
			}
			if x.Failure != "" {
				where += ": " + x.Failure
			}
			fmt.Fprintf(w, "%s\t%s\n", term.Safe(x.ID), term.Safe(where))
		}
	})
}
