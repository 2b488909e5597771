package record

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/certificate"
)

// cancellationView is a cancellation as far as the caller may know of it.
type cancellationView struct {
	Reason   string `json:"reason,omitempty"`
	By       string `json:"prepared_by,omitempty"`
	Decided  string `json:"decided_by,omitempty"`
	Prepared string `json:"prepared_at"`
	Expires  string `json:"expires_at"`
}

func cancellationOf(c *nodepb.Cancellation) *cancellationView {
	if c == nil {
		return nil
	}
	return &cancellationView{c.GetReason(), c.GetPreparedBy(), c.GetDecidedBy(), term.Instant(c.GetPreparedAtMillis()), term.Instant(c.GetExpiresAtMillis())}
}

func (c *cancellationView) text(w io.Writer) {
	fmt.Fprintf(w, "cancellation (注销)\tprepared %s by %s: %s\n", c.Prepared, term.Safe(c.By), term.Safe(c.Reason))
	if c.Decided != "" {
		fmt.Fprintf(w, "\tdecided by %s\n", term.Safe(c.Decided))
		return
	}
	fmt.Fprintf(w, "\tto be decided by another officer before %s\n", c.Expires)
}

func recordCancelCommand(a *cli.App) *cobra.Command {
	var reason string
	cmd := a.WithTargetFlags(&cobra.Command{
		Use:   "cancel NUMBER --reason REASON",
		Short: "prepare the cancellation of a record (注销); another officer decides",
		Long: `Prepare the cancellation of a record. Nothing happens until another registrar of the same authority decides with "record
approve-cancellation", which he has to do before the node's cancellation_valid is over (a week). Reason and officers are sealed to
the authority and those above it. A cancelled record stays readable, with its bytes and its certificate, which is then revoked.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if strings.TrimSpace(reason) == "" {
				return term.Usage(message.New("usage.reason"))
			}
			return a.WithNode(cmd.Context(), cli.AsRegistrar, func(c *rpc.Client) error {
				r, err := c.Records.PrepareCancellation(cmd.Context(), &nodepb.PrepareCancellationRequest{Number: args[0], Reason: reason})
				if err != nil {
					return fmt.Errorf("prepare the cancellation of %s: %w", args[0], err)
				}
				v := recordOf(r)
				return a.Print(v, v.text)
			})
		},
	})
	cmd.Flags().StringVar(&reason, "reason", "", "`REASON` (required)")
	return cmd
}

func recordApproveCancellationCommand(a *cli.App) *cobra.Command {
	return a.WithClient(cli.AsRegistrar, &cobra.Command{
		Use:   "approve-cancellation NUMBER",
		Short: "decide on a prepared cancellation: the record ends, and its certificate is revoked",
		Long: `Decide on the cancellation that another officer has prepared; "record show" tells the reason. This is final. Who prepared it
cannot decide: add a second registrar with "account add".`,
		Args: cobra.ExactArgs(1),
	}, func(ctx context.Context, c *rpc.Client, args []string) error {
		seen, err := c.Records.Show(ctx, &nodepb.ShowRecordRequest{Number: args[0], Level: nodepb.ReadLevel_LINEARIZABLE})
		if err != nil {
			return fmt.Errorf("cancel %s: %w", args[0], err)
		}
		r, err := c.Records.Cancel(ctx, &nodepb.CancelRequest{Number: args[0], Seed: seen.GetRecord().GetCancellation().GetSeed()})
		if err != nil {
			return fmt.Errorf("cancel %s: %w", args[0], err)
		}
		v := recordOf(r)
		return a.Print(v, v.text)
	})
}

// recordStatusView is whether a record counts.
type recordStatusView struct {
	Number    string `json:"number"`
	State     string `json:"state"`
	Ended     string `json:"ended_at,omitempty"`
	Successor string `json:"superseded_by,omitempty"`
	LogSize   uint64 `json:"log_size"`
	File      string `json:"file,omitempty"`
	Proof     string `json:"proof,omitempty"`

	Reasons []string `json:"reasons,omitempty"` // why it is not as it was registered, the decisive one first

	Provisional bool `json:"provisional,omitempty"`
}

// changesOf says why a record is not as it was registered, or nothing.
func changesOf(status *nodepb.RecordStatus) string {
	t, _ := certificate.LoadTexts("en") // it is one that there is
	return term.Safe(t.Changes(rpc.LaterOf(status.GetChanges())))
}

func certificateStatusCommand(a *cli.App) *cobra.Command {
	var out string
	cmd := a.WithClient(cli.AsRegistrar, &cobra.Command{
		Use:   "status NUMBER [-o FILE]",
		Short: "say whether a record still counts, and get the proof if it does not",
		Long: `Ask whether a record is in force. If it was cancelled, superseded or destroyed, -o writes its status file, which proves that to anybody:
dengbei-verify CERTIFICATE --status FILE. While the record is in force there is no file. Any centre gives the same one.
Exit status 0: the node has answered, whatever the answer is.`,
		Args: cobra.ExactArgs(1),
	}, func(ctx context.Context, c *rpc.Client, args []string) error {
		r, err := c.Records.Status(ctx, &nodepb.ShowRecordRequest{Number: args[0], Level: nodepb.ReadLevel_LINEARIZABLE})
		if err != nil {
			return fmt.Errorf("status of %s: %w", args[0], err)
		}
		v := recordStatusView{Number: r.GetNumber(), State: r.GetState(), Ended: term.Instant(r.GetEndedAtMillis()), Successor: r.GetSuccessor(),
			LogSize: r.GetLogSize(), Proof: string(r.GetFile()), Provisional: r.GetProvisional()}
		for _, c := range r.GetChanges() {
			v.Reasons = append(v.Reasons, c.GetKind())
		}
		if out != "" && v.Proof != "" {
			if err := cli.WriteFileDurable(out, r.GetFile(), 0o644, true); err != nil {
				return err
			}
			v.File = out
		}
		return a.Print(v, func(w io.Writer) {
			fmt.Fprintf(w, "%s\t%s\n", cli.MarkNumber(v.Number, v.Provisional), standing(v.State, v.Ended, v.Successor))
			if changes := changesOf(r); changes != "" {
				fmt.Fprintf(w, "\t%s\n", changes)
			}
			switch {
			case v.Proof == "":
				fmt.Fprintf(w, "\tas of a log of %d entries\n", v.LogSize)
			case v.File != "":
				fmt.Fprintf(w, "proof\twritten to %s\n", v.File)
			}
		})
	})
	cmd.Flags().StringVarP(&out, "output", "o", "", "`FILE` to write the proof to")
	return cmd
}

// standing says whether a record counts, and if not since when.
func standing(state, ended, successor string) string {
	switch {
	case state == "destroyed":
		return "its content was destroyed by order (已销毁); number, certificate and history stay"
	case successor != "":
		return fmt.Sprintf("superseded (已被更正) by %s since %s", successor, ended)
	case ended != "":
		return fmt.Sprintf("cancelled (已注销) since %s; its certificate is revoked", ended)
	default:
		return state
	}
}
