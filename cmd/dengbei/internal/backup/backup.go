package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

func backupCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{Use: "backup", Short: "this centre's repositories and what it holds for others"}
	cmd.AddCommand(safetyCommand(a), backupListCommand(a), backupHoldersCommand(a), backupPlanCommand(a), backupCheckCommand(a), backupPauseCommand(a),
		backupResumeCommand(a), backupLostCommand(a), acknowledgeCommand(a), volumeCommand(a))
	return cmd
}

type repositoryView struct {
	ID           string `json:"id"`
	Path         string `json:"path"`
	PasswordFile string `json:"password_file,omitempty"`
	Class        string `json:"class"`
	Owner        string `json:"owner"`
	Held         bool   `json:"held"`
	Files        uint64 `json:"files"`
	Bytes        uint64 `json:"bytes"`
	Sequence     uint64 `json:"sequence"`
	Snapshots    uint64 `json:"snapshots"`
	Closed       string `json:"closed,omitempty"`  // why an own one is written no more
	Read         string `json:"read_at,omitempty"` // when every byte was last read on schedule

	Unreachable string `json:"unreachable,omitempty"` // why its volume cannot be read
}

func repositoryOf(r *nodepb.Repository) repositoryView {
	return repositoryView{r.GetId(), r.GetPath(), r.GetPasswordFile(), r.GetClass(), r.GetOwner(), r.GetHeld(), r.GetFiles(), r.GetSizeBytes(), r.GetSequence(), r.GetSnapshots(), r.GetClosed(),
		term.Instant(r.GetReadAtMillis()), r.GetUnreachable()}
}

func backupListCommand(a *cli.App) *cobra.Command {
	return a.WithClient(cli.AsOperator, &cobra.Command{
		Use:   "list",
		Short: "list repositories on this node's disk",
		Long: `List the repositories on this node's disk: its own, and the copies it holds for others. Its own can be read with stock restic and
the password file; a held one only with the owner's password. READ is when the node had last read every byte of it (scrub_every in its configuration).`,
	}, func(ctx context.Context, c *rpc.Client, _ []string) error {
		r, err := c.Backups.List(ctx, &nodepb.ListBackupsRequest{})
		if err != nil {
			return fmt.Errorf("list backups: %w", err)
		}
		v := struct {
			Repositories []repositoryView `json:"repositories"`
		}{[]repositoryView{}}
		for _, x := range r.GetRepositories() {
			v.Repositories = append(v.Repositories, repositoryOf(x))
		}
		return a.Print(v, func(w io.Writer) {
			fmt.Fprintln(w, "REPOSITORY\tOWNER\tHELD\tFILES\tSIZE\tSEQUENCE\tSNAPSHOTS\tREAD\tPATH")
			for _, x := range v.Repositories {
				fmt.Fprintf(w, "%s\t%s\t%v\t%d\t%s\t%d\t%d\t%s\t%s\n", x.ID, x.Owner, x.Held, x.Files, term.ByteCount(x.Bytes), x.Sequence, x.Snapshots, cmp.Or(x.Read, "not yet"), term.Safe(x.Path))
			}
			for _, x := range v.Repositories {
				if x.Closed != "" {
					fmt.Fprintf(w, "%s is read and written no more: %s\n", x.ID, term.Safe(x.Closed))
				}
				if x.Unreachable != "" {
					fmt.Fprintf(w, "%s cannot be read; its files and size are the registered ones: %s\n", x.ID, term.Safe(x.Unreachable))
				}
			}
		})
	})
}

type holderView struct {
	Repository string `json:"repository"`
	Centre     string `json:"centre"`
	Sequence   uint64 `json:"sequence"`
	Newest     uint64 `json:"newest"`
	Confirmed  string `json:"confirmed_at"`
	Proven     string `json:"proven_at,omitempty"`
	Fault      string `json:"fault,omitempty"`

	Drilled string  `json:"drilled_at,omitempty"`
	Seconds float64 `json:"drill_seconds,omitempty"`
	Problem string  `json:"drill_problem,omitempty"`
}

func backupHoldersCommand(a *cli.App) *cobra.Command {
	return a.WithClient(cli.AsOperator, &cobra.Command{
		Use:   "holders",
		Short: "list the copies of this centre's repositories at other centres",
		Long: `List which centres keep copies of this centre's repositories ("backup plan" says why these), up to which backup, and when each had last
shown that it still has them: every day it is asked for a few pieces that nobody could foresee (audit_every in the configuration). DRILLED is
when a record was last got back from it alone, as if everything here were gone, and compared with its certificate (drill_every). Below stands
what copies lack of what is registered, and how their centres get on with it; also those that have confirmed nothing yet.`,
	}, func(ctx context.Context, c *rpc.Client, _ []string) error {
		r, err := c.Backups.Holders(ctx, &nodepb.ListHoldersRequest{})
		if err != nil {
			return fmt.Errorf("list holders: %w", err)
		}
		copies, err := c.Transport.Copies(ctx, &nodepb.CopiesRequest{})
		if err != nil {
			return fmt.Errorf("list copies: %w", err)
		}
		v := struct {
			Holders []holderView `json:"holders"`
			Copies  []lagView    `json:"copies"`
		}{[]holderView{}, []lagView{}}
		for _, x := range copies.GetCopies() {
			v.Copies = append(v.Copies, lagOf(x, time.Now()))
		}
		for _, h := range r.GetHolders() {
			v.Holders = append(v.Holders, holderView{h.GetRepository(), h.GetCentre(), h.GetSequence(), h.GetNewest(),
				term.Instant(h.GetConfirmedAtMillis()), term.Instant(h.GetProvenAtMillis()), h.GetFault(),
				term.Instant(h.GetDrilledAtMillis()), h.GetDrillSeconds(), h.GetDrillProblem()})
		}
		return a.Print(v, func(w io.Writer) {
			fmt.Fprintln(w, "REPOSITORY\tCENTRE\tBACKUPS\tCONFIRMED\tPROVEN\tDRILLED")
			for _, h := range v.Holders {
				fmt.Fprintf(w, "%s\t%s\t%d of %d\t%s\t%s\t%s\n", h.Repository, h.Centre, h.Sequence, h.Newest, h.Confirmed, cmp.Or(h.Proven, "not yet"), cmp.Or(h.Drilled, "not yet"))
			}
			printCopies(w, v.Copies)
			for _, h := range v.Holders {
				if h.Fault != "" {
					fmt.Fprintf(w, "%s cannot show what it has confirmed: %s\n", h.Centre, term.Safe(h.Fault))
				}
				if h.Problem != "" {
					fmt.Fprintf(w, "nothing could be got back from %s: %s\n", h.Centre, term.Safe(h.Problem))
				}
			}
		})
	})
}

type finding struct {
	Repository string `json:"repository"`
	Finding    string `json:"finding"`
}

func backupCheckCommand(a *cli.App) *cobra.Command {
	var readData bool
	cmd := a.WithTargetFlags(&cobra.Command{
		Use:   "check",
		Short: "check every repository on this node's disk",
		Long: `Check this node's own and held repositories against their registered manifests, reading every byte unless --read-data=false. The
exit status is 1 if anything is damaged or missing.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.WithNode(cmd.Context(), cli.AsOperator, func(c *rpc.Client) error {
				found, err := checkBackups(a, cmd, c, readData)
				if err != nil {
					return err
				}
				v := struct {
					OK       bool      `json:"ok"`
					ReadData bool      `json:"read_data"`
					Findings []finding `json:"findings"`
				}{len(found) == 0, readData, term.OrEmpty(found)}
				err = a.Print(v, func(w io.Writer) {
					for _, f := range found {
						fmt.Fprintf(w, "%s\t%s\n", f.Repository, term.Safe(f.Finding))
					}
					if len(found) == 0 {
						fmt.Fprintln(w, "nothing is damaged or missing")
					}
				})
				if err == nil && len(found) > 0 {
					err = term.Falsef("%d findings", len(found))
				}
				return err
			})
		},
	})
	cmd.Flags().BoolVar(&readData, "read-data", true, "read and hash every byte")
	return cmd
}

func checkBackups(a *cli.App, cmd *cobra.Command, c *rpc.Client, readData bool) ([]finding, error) {
	stream, err := c.Backups.Check(cmd.Context(), &nodepb.CheckRequest{ReadData: readData})
	if err != nil {
		return nil, fmt.Errorf("check: %w", err)
	}
	p := a.NewProgress("checking", 0, true)
	defer p.End()
	var found []finding
	for {
		r, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			return found, nil
		}
		if err != nil {
			return nil, fmt.Errorf("check: %w", err)
		}
		if r.GetFinding() != "" {
			found = append(found, finding{r.GetRepository(), r.GetFinding()})
			continue
		}
		p.Set(int64(r.GetDone()), int64(r.GetTotal()))
	}
}

func safetyCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{Use: "safety", Short: "last good backup, last proven copy, and the copies of each repository"}
	return a.WithClient(cli.AsOperator, cmd, func(ctx context.Context, c *rpc.Client, _ []string) error {
		s, err := c.Operation.Safety(ctx, &nodepb.SafetyRequest{})
		if err != nil {
			return err
		}
		backedUp, proven, all := term.Instant(s.GetBackedUpAtMillis()), term.Instant(s.GetProvenAtMillis()), []map[string]any{}
		for _, r := range s.GetRepositories() {
			all = append(all, map[string]any{"repository": r.GetRepository(), "bytes": r.GetSizeBytes(), "copies": r.GetCopies(), "wanted": r.GetWanted(),
				"remote": r.GetRemote(), "remote_wanted": r.GetRemoteWanted(), "met": r.GetMet(), "standings": standingsOf(r)})
		}
		recoverable := recoverableOf(s.GetRecoverability())
		v := map[string]any{"last_good_backup": backedUp, "last_proven_copy": proven, "repositories": all, "recoverable": recoverable}
		return a.Print(v, func(w io.Writer) {
			fmt.Fprintf(w, "last good backup\t%s\nlast proven copy\t%s\n", cmp.Or(backedUp, "none"), cmp.Or(proven, "none"))
			for _, r := range s.GetRepositories() {
				fmt.Fprintf(w, "%s\t%s, %d of %d copies elsewhere, %d of %d remote", r.GetRepository(), term.ByteCount(r.GetSizeBytes()),
					r.GetCopies(), r.GetWanted(), r.GetRemote(), r.GetRemoteWanted())
				printOwnFault(w, r)
				if !r.GetMet() {
					fmt.Fprint(w, "; its class is not met")
				}
				fmt.Fprintln(w)
			}
			printDrives(w, s.GetDrives())
			recoverable.print(w)
		})
	})
}
